# Three nodes with a volume each. Put in the name that you have pushed the image under, then:
#   kubectl create secret generic leveret --from-literal=password=... --from-literal=cluster=$(openssl rand -hex 32)
#   kubectl apply -f docker/cluster/kubernetes.yaml
apiVersion: v1
kind: ConfigMap
metadata: {name: leveret}
data:
  leveret.yaml: |
    cluster:
      name: leveret
      node: ${NODE}
      nodes:
        leveret-0: leveret-0.leveret-nodes
        leveret-1: leveret-1.leveret-nodes
        leveret-2: leveret-2.leveret-nodes
      listen: "*:5680"
      secret: ${CLUSTER_SECRET}
---
# For clients: any node will do.
apiVersion: v1
kind: Service
metadata: {name: leveret}
spec:
  selector: {app: leveret}
  ports:
    - {name: amqp, port: 5672}
    - {name: management, port: 15672}
---
# The nodes' names. None is ready before they have found each other.
apiVersion: v1
kind: Service
metadata: {name: leveret-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: leveret}
  ports:
    - {name: nodes, port: 5680}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: leveret}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: leveret}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: leveret}
spec:
  serviceName: leveret-nodes
  replicas: 3
  # The first start needs all three.
  podManagementPolicy: Parallel
  # In an update a node gets this long to catch up before the next one goes.
  minReadySeconds: 30
  selector:
    matchLabels: {app: leveret}
  template:
    metadata:
      labels: {app: leveret}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "15692"}
    spec:
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: leveret}
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: leveret
          image: leveret
          imagePullPolicy: IfNotPresent
          env:
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: leveret, key: cluster}
            - {name: LEVERET_DEFAULT_USER, value: app}
            - name: LEVERET_DEFAULT_PASS
              valueFrom:
                secretKeyRef: {name: leveret, key: password}
          ports:
            - {name: amqp, containerPort: 5672}
            - {name: nodes, containerPort: 5680}
            - {name: management, containerPort: 15672}
            - {name: metrics, containerPort: 15692}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          startupProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: "/health/serving?or_founding=true", port: metrics}
            periodSeconds: 2
          # A node without a leader is alive, and a restart would not help it.
          livenessProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: data, mountPath: /var/lib/leveret}
            - {name: configuration, mountPath: /etc/leveret}
      volumes:
        - name: configuration
          configMap: {name: leveret}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}

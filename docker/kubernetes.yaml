# One broker with a volume of its own. Put in the name that you have pushed the image under, then:
#   kubectl create secret generic leveret --from-literal=password=...
#   kubectl apply -f docker/kubernetes.yaml
apiVersion: v1
kind: Service
metadata: {name: leveret}
spec:
  selector: {app: leveret}
  ports:
    - {name: amqp, port: 5672}
    - {name: management, port: 15672}
    - {name: metrics, port: 15692}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: leveret}
spec:
  serviceName: leveret
  # Two would be two brokers that know nothing of each other; see cluster/kubernetes.yaml.
  replicas: 1
  selector:
    matchLabels: {app: leveret}
  template:
    metadata:
      labels: {app: leveret}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "15692"}
    spec:
      automountServiceAccountToken: false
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
            - {name: LEVERET_DEFAULT_USER, value: app}
            - name: LEVERET_DEFAULT_PASS
              valueFrom:
                secretKeyRef: {name: leveret, key: password}
          ports:
            - {name: amqp, containerPort: 5672}
            - {name: management, containerPort: 15672}
            - {name: metrics, containerPort: 15692}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # No probe looks at alarms: it takes consumers to end one, and they must get through.
          startupProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            exec: {command: [leveretctl, -q, check_running]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [leveret-entrypoint, ping]}
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: data, mountPath: /var/lib/leveret}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}

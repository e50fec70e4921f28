# Required: the name and tag under which you have pushed the image.
image: ""
imagePullSecrets: []

# 1 is a single broker, and 3 to 9 is a cluster.
replicas: 1
# An upgrade that changes `replicas` fails without this, because it also needs `leveretctl cluster add` or `remove`.
allowResize: false

# An existing Secret, by default the one with the name of the release. Its key `password` is for `user`.
# A cluster also needs the key `cluster`.
secretName: ""
# The administrator, unless `config` has users.
user: app

# The text of leveret.yaml. The chart adds listeners, tls, management, metrics and cluster.
config: ""
# Applies a changed `config` without a restart, unless that would drop messages.
watchConfig: true

# As in leveret.yaml, without `address`. With a certificate, `tls` is true by default.
listeners:
  - protocol: amqp
# A Secret of type kubernetes.io/tls. The listeners and the management port then use TLS.
tlsSecretName: ""
# Further keys for these sections of leveret.yaml. For example, `ca: ../leveret-tls/ca.crt` is a file of that Secret.
tls: {}
management: {}
cluster: {}

service:
  type: ClusterIP
  annotations: {}

storage:
  size: 10Gi
  className: ""

monitoring:
  # Creates a PodMonitor and the alert rules for the Prometheus Operator. Otherwise the pods get scrape annotations.
  operator: false
  # The labels by which your Prometheus selects these two objects.
  labels: {}

# The rest goes into the pod as it is.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 512Mi}
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# By default, each pod of a cluster needs its own Kubernetes node.
affinity: {}
nodeSelector: {}
tolerations: []
envFrom: []
volumes: []
volumeMounts: []

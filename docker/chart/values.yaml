# Required: the name and tag under which you have pushed the image.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The objects are named after the release. Choose another name only for a new release, because the volumes have it too.
fullnameOverride: ""
# Appended to the name of the release.
nameOverride: ""

# 1 is a single broker, and 3 to 9 is a cluster. 0 stops all pods and keeps their volumes.
# A single broker can grow into a cluster, and keeps its data.
replicas: 1
# Changing the size of a cluster fails without this, because it also needs `leveretctl cluster add` or `remove`.
allowResize: false

# An existing Secret, by default the one with the name of the release. Its key `password` is for `user`.
# A cluster also needs the key `cluster`.
secretName: ""
# The administrator, unless `config` has an administrator or a user of this name.
user: app
# Whether `user` exists beside the users of `config`. The default is as described above, except in a release that
# an earlier chart has installed with users in `config`.
keepUser: null

# The text of leveret.yaml. The chart sets tls, cluster, and the management and metrics ports.
config: ""
# Applies a changed `config` without a restart. Changes that would drop messages are held back.
watchConfig: true
# Runs `leveret --check-config` in a Job before each upgrade. Turn it off for an upgrade that also creates a Secret
# or a volume that the pods need.
checkConfig: true

# As in leveret.yaml, without `address`. With a certificate, `tls` is true by default.
# The default is the listeners of `config`, or else [{protocol: amqp}].
listeners: []
# A Secret of type kubernetes.io/tls. The listeners and the management port then use TLS.
tlsSecretName: ""
# Further keys for these sections of leveret.yaml. For example, `ca: ../leveret-tls/ca.crt` is a file of that Secret.
tls: {}
management: {}
cluster: {}

service:
  type: ClusterIP
  # By default the name of the other objects. A subchart adds its own name if its parent is likely to use that one.
  name: ""
  annotations: {}
  loadBalancerSourceRanges: []
  # With false, the management port gets a ClusterIP Service of its own, whose name ends in -management.
  management: true

# For the management UI.
ingress:
  enabled: false
  className: ""
  annotations: {}
  host: ""
  tlsSecretName: ""

serviceAccount:
  create: false
  name: ""
  annotations: {}

storage:
  size: 10Gi
  className: ""

monitoring:
  # Creates a PodMonitor and the alert rules for the Prometheus Operator. Otherwise the pods get scrape annotations.
  operator: false
  # The labels by which your Prometheus selects these two objects.
  labels: {}
  # Also scrapes the depth of each queue, for the dashboard.
  queues: true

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
topologySpreadConstraints: []
priorityClassName: ""
# By default 25 more than shutdown.drain in `config`, and at least 30. A change of the result restarts the pods.
terminationGracePeriodSeconds: null
podAnnotations: {}
podLabels: {}
extraArgs: []
env: []
envFrom: []
volumes: []
volumeMounts: []

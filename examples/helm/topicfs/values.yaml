# SPDX-License-Identifier: Apache-2.0
# examples/kubernetes.md shows these values in use.

# Three nodes survive the loss of one. A lower number than before drains and removes the last nodes.
nodes: 3

# This names the StatefulSet and the clients' Service. The default is RELEASE-topicfs, or RELEASE if it ends so.
fullnameOverride: ""

image:
  repository: localhost/topicfs
  tag: latest
  # A digest (sha256:...) replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # These are names of Secrets.
  pullSecrets: []

# Each node has one volume. Kubernetes refuses to change these values later.
storage:
  size: 10Gi
  className: ""

# A node fits its buffers to its memory limit.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

# These are keys of `topicfs --help=config`, such as `log.retention.hours: 168`. Secret ones belong in extraEnv.
settings: {}

# An entry looks like {name: orders, partitions: 6, replicationFactor: 3, config: {retention.ms: 86400000}}.
topics: []

token:
  # Its key `token` is the secret that the nodes share. By default a Job makes the Secret NAME-token once.
  existingSecret: ""

logins:
  # Each of its keys is a user, and holds that user's password. Without it clients need no login.
  existingSecret: ""
  # This user may do everything. The Jobs and the commands in a node's pod log in with it.
  admin: admin
  # With false, every user may do everything.
  accessRules: true

tls:
  # It has tls.crt and tls.key, and ca.crt unless the authority is a public one.
  existingSecret: ""

# These values serve clients outside Kubernetes. In host and annotations, {id} stands for a node's number.
external:
  # The type is None, NodePort or LoadBalancer.
  type: None
  # The default is the address of the pod's machine, or of its load balancer.
  host: ""
  # The printed client files begin with this host.
  bootstrapHost: ""
  # Clients begin at this node port. Node N has the port nodePort + 1 + N.
  nodePort: 30092
  # Every load balancer has this port.
  port: 9094
  # In the annotations of the Service where clients begin, {id} is "bootstrap".
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # Clients outside get this Secret's certificate, and not that of tls.existingSecret.
  tlsSecret: ""
  # Without logins this must be true, because everybody who reaches the ports may then do everything.
  allowAnonymous: false

backup:
  # The form is s3://BUCKET/PREFIX.
  url: ""
  region: ""
  endpoint: ""
  # Its keys become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  # A ReadWriteMany claim may replace S3.
  existingClaim: ""

mirrors:
  # Its keys become the files of /etc/topicfs/mirrors, such as old.properties.
  existingSecret: ""

# The schema registry has port 8081, with the clients' TLS and logins.
registry:
  enabled: true

prometheus:
  # This annotates the pods, and opens /metrics and the status page to other pods even with logins.
  enabled: false
  # This opens them too, and adds a PodMonitor for the Prometheus Operator.
  podMonitor: false
  podMonitorLabels: {}

shrink:
  # A drain that takes longer is undone. Keep helm's --timeout (300 s) a minute above it.
  timeoutSeconds: 240

# A privileged DaemonSet mounts the topics at HOSTPATH/kafka of each machine.
files:
  enabled: false
  # The default is /run/topicfs/NAMESPACE/NAME.
  hostPath: ""
  # With logins, all applications act as this user of logins.existingSecret.
  user: ""
  # These are options of `topicfs mount`. Without write the files are read-only.
  options: [write]
  # With OnDelete an upgrade breaks no open file: a pod changes only when you delete it.
  updateStrategy: OnDelete
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  nodeSelector: {}
  tolerations: []

# DoNotSchedule insists on an even spread over zones, and needs a zone label on the machines.
zoneSpread: ScheduleAnyway
# By default the nodes prefer different machines.
affinity: {}
serviceAccount:
  annotations: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The rest applies to the Jobs as well as to the nodes.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
# Set the three ids to null where the platform assigns them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# SPDX-License-Identifier: Apache-2.0
# examples/kubernetes.md shows these values in use.

# Three nodes survive the loss of one. A lower number than before drains and removes the last nodes.
nodes: 3

# This names the StatefulSet and the clients' Service. The default is RELEASE-topicfs, or RELEASE if it ends so.
fullnameOverride: ""

# Every object and pod gets these labels, except the volumes' claims. The chart's own labels win.
commonLabels: {}

# With a domain such as cluster.local, nodes tell clients their full names. Otherwise the names end in .svc.
clusterDomain: ""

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

# These are keys of `topicfs --help=config`, such as `num.partitions: 6`. Secret ones belong in extraEnv.
settings: {}
# With true, an upgrade does not first ask the image whether a node would accept the settings.
skipSettingsCheck: false

# An entry looks like {name: orders, partitions: 6, replicationFactor: 3, config: {retention.ms: 86400000}}.
topics: []

token:
  # Its key `token` is the secret that the nodes share. By default a Job makes the Secret NAME-token once.
  existingSecret: ""

logins:
  # Clients must log in. The admin's password is generated as for `users`, unless existingSecret is set.
  enabled: false
  # Each of its keys is a user, and holds that user's password. It turns logins on too.
  existingSecret: ""
  # This user may do everything. The Jobs and the commands in a node's pod log in with it.
  admin: admin
  # With false, every user may do everything.
  accessRules: true
  # An upgrade or a rollback that would drop the logins or the access rules is refused, unless this is true.
  allowRemoval: false
  serviceAccounts:
    # A pod may then log in with a projected token, as the user system:serviceaccount:NAMESPACE:ACCOUNT.
    enabled: false
    # The token must be for this audience. The default is NAME.NAMESPACE, such as topicfs.shop.
    audience: ""

# For {name: billing}, a Job makes the Secret NAME-user-billing once, with username, password and sasl.jaas.config.
# {name: billing, existingSecret: mine, key: password} takes your own password. A node takes up to 100 users.
users: []

# An access rule looks like {user: billing, topic: orders, operations: [Read, Write]}, and may have `deny: true`.
# In place of topic it may have group, transactionalId or `cluster: true`. A name that ends in * is a prefix.
# In place of user it may have userGroup, a group in the tokens. The nodes must already run with topicfs.oauthbearer.groups.claim.
# A user or userGroup that is named here has no other rules. To remove the last rule, write `acls: []`.
acls: null

tls:
  # It has tls.crt and tls.key, and ca.crt unless the authority is a public one.
  existingSecret: ""
  certManager:
    # cert-manager then keeps the Secret NAME-certificate, with the names of the Services, the pods and `external`.
    enabled: false
    # An example is {kind: ClusterIssuer, name: company}. By default the release gets an authority of its own.
    issuerRef: {}
    # These are further host names or IP addresses.
    extraNames: []
    # These are times such as 2160h. The defaults are cert-manager's.
    duration: ""
    renewBefore: ""

# On port 9095 a certificate replaces the password. The user is its subject, such as CN=billing.
clientCertificates:
  enabled: false
  # Its ca.crt has the authorities of the clients. The default is the nodes' own Secret for TLS.
  authoritySecret: ""
  # cert-manager keeps the Secret NAME-client-USER for each of these, with the subject CN=USER.
  users: []
  # Clients outside then need a certificate too, and no password.
  external: false

# Only the release's own pods and these peers of a NetworkPolicy reach the nodes. The port for clients outside stays open.
networkPolicy:
  enabled: false
  # These reach Kafka's ports, the registry and port 8082. The default is the whole namespace, and [] is nobody.
  clients: [{podSelector: {}}]
  # These reach /metrics and the status page.
  monitoring: [{podSelector: {}}]

test:
  # `helm test` then asks every node, and passes a record through a topic that it deletes afterwards.
  enabled: false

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

# Port 8082 serves the files over HTTP, and the page of records. It needs TLS and logins.
web:
  enabled: false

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
  # With logins, all applications act as this user.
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

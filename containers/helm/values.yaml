# See docs/start/kubernetes.md.

image:
  # Required: where you pushed the image.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of nodes in all zones together.
replicaCount: 3
# Each zone is a rack with its own StatefulSet. Without zones there is one rack, rack1.
zones: []
# The label of a machine that names its zone. If it is empty, a rack's pods may run anywhere.
zoneLabel: topology.kubernetes.io/zone
# The time between the restarts of two nodes, in which clients reconnect.
restartPauseSeconds: 10

# What a lower replicaCount does.
scaleDown:
  # Refuses a deployment that would stop members of the ring.
  check: true
  # Decommissions those members instead, also in a rollback.
  decommission: false
  # Deletes the claims that have no pod, once the ring consists of exactly the pods.
  deleteClaims: false

cluster:
  name: Ilion
  datacenter: dc1
  # A Secret with the key cluster-secret, which nodes prove to each other. By default, the pods store a random one.
  existingSecret: ""

# The password of the superuser `cassandra`. By default, the first pod stores a random one in a Secret.
dbUser:
  password: ""
  # A Secret with the key cassandra-password.
  existingSecret: ""

# CQL scripts by file name, such as schema.cql. The other two name a ConfigMap and a Secret with more.
initDB: {}
initDBConfigMap: ""
initDBSecret: ""

tls:
  clientEncryption: false
  # none, all, dc or rack
  internodeEncryption: none
  # A Secret with the keys tls.crt, tls.key and ca.crt.
  certificatesSecret: ""

backup:
  destination: ""
  schedule: ""
  retention: ""
  continuous: false
  # A Secret with the key `credentials`, in the format of ~/.aws/credentials.
  credentialsSecret: ""
  # A Secret with the key `key`, which encrypts the backups.
  keySecret: ""

metrics:
  # Adds the prometheus.io annotations to the pods.
  enabled: false
  # For the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 15s
    labels: {}

# Other keys of cassandra.yaml.
config: {}

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {cpu: "2", memory: 2Gi}

persistence:
  size: 10Gi
  # The default is the cluster's default class.
  storageClass: ""
  # Of the claims. They are fixed after the install.
  labels: {}
  annotations: {}

# Of the nodes' pods. For backups with a web identity, annotate it with the role.
serviceAccount:
  create: true
  # The default is the name of the client Service.
  name: ""
  annotations: {}

# The contact point for clients. Only with the type ClusterIP does it have the management port too.
service:
  # ClusterIP, NodePort or LoadBalancer
  type: ClusterIP
  annotations: {}
  loadBalancerClass: ""
  # The clients' networks. A LoadBalancer requires them.
  loadBalancerSourceRanges: []

# For clients outside Kubernetes: each node gets a Service POD-external, and announces its address to all drivers.
externalAccess:
  enabled: false
  # LoadBalancer; or NodePort or ClusterIP behind a proxy of your own, which needs `addresses`.
  type: LoadBalancer
  # By pod: the IP address or host name to announce, in place of the load balancer's.
  addresses: {}
  annotations: {}
  # By pod: further annotations of its Service.
  annotationsByPod: {}
  loadBalancerClass: ""
  # The clients' networks. A LoadBalancer requires them.
  loadBalancerSourceRanges: []

# The jobs before and after a deployment.
job:
  # A job fails after so long without progress, and after the deadline in any case.
  patienceSeconds: 600
  activeDeadlineSeconds: 86400
  annotations: {}
  podLabels: {}
  podAnnotations: {}

# Only the release's own pods may reach the internode port.
networkPolicy:
  enabled: true

# `hard` never puts two nodes on one machine, and `soft` avoids it.
podAntiAffinityPreset: soft
# Of the nodes' pods. A podAntiAffinity here replaces the preset.
affinity: {}
# One without a labelSelector counts the nodes' pods.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
extraEnvVars: []
extraVolumes: []
extraVolumeMounts: []
# Further containers of the nodes' pods.
extraContainers: []
extraInitContainers: []
clusterDomain: cluster.local

# Of all objects and pods, but not of the claims.
commonLabels: {}
commonAnnotations: {}
# Replaces `ilion` in names and labels. Two instances in one release need different ones.
nameOverride: ""
# Replaces the whole prefix of the objects' names.
fullnameOverride: ""

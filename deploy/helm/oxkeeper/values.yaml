# The values that charts share; see docs/reference/helm.md. These are known:
#   imageRegistry: registry.example     replaces the registry of image.repository
#   imagePullSecrets: [NAME]            in addition to image.pullSecrets
#   storageClass, defaultStorageClass   if persistence.storageClass is empty
#   compatibility:
#     openshift:
#       adaptSecurityContext: auto      auto, force or disabled (default): whether OpenShift chooses user and groups
global: {}

# No image is published: build it, push it to your registry, and name it here.
image:
  repository: ""
  # Default: the chart's appVersion, unless there is a digest.
  tag: ""
  # sha256:... It decides which image runs, whatever the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of voters. Change it with Helm, not with `kubectl scale`.
replicaCount: 3

fullnameOverride: ""
clusterDomain: cluster.local

# More keys for zoo.cfg, dotted or nested; see docs/reference/configuration.md. null removes a default.
config:
  tickTime: 2000
  initLimit: 10
  syncLimit: 5
  autopurge.purgeInterval: 1
  # oxkeeper.diskLimit: 70%
  4lw.commands.whitelist: srvr,mntr,ruok

# The web console on the admin port: "off", read-only or read-write.
console: read-only

auth:
  # A secret whose key `password` is the super user's. Default: a random one, which is kept.
  # Tools that render with `helm template`, such as Argo CD, need this.
  existingSecret: ""

tls:
  # A secret with tls.key, tls.crt and ca.crt. It turns on TLS between the servers, and for clients on port 2281.
  existingSecret: ""
  # Whether clients need a certificate: need, want or none.
  clientAuth: need
  # Keep serving clients on port 2181.
  allowPlaintext: false

persistence:
  size: 8Gi
  # Default: that of `global`, or else the cluster's. "-" asks for a volume without a class.
  storageClass: ""

# The memory limit also limits the tree; see docs/reference/limits.md.
resources:
  requests: {cpu: 100m, memory: 1Gi}
  limits: {memory: 1Gi}

# Servers on different nodes: preferred or required. `affinity` replaces preferred, and adds to required.
antiAffinity: preferred
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
# These three apply to the jobs too.
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# These five apply to the servers only.
podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}

# The quorum and election ports are open only to the servers, and the admin port to this release.
networkPolicy:
  enabled: true
  # Who may reach the client ports, and the metrics on port 7000. Default: everyone.
  clientsFrom: []
  metricsFrom: []
  # Who else may reach the admin port.
  adminFrom: []

# The jobs that check the servers' health before an upgrade, and that add and remove voters.
memberJobs:
  # Lets an upgrade restart pods while one is down, which can cost the quorum. Set it for one repair.
  skipHealthCheck: false
  # How long an upgrade waits for healthy servers. Keep it below Helm's --timeout.
  healthTimeoutSeconds: 120
  podAnnotations: {}
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 128Mi}

backup:
  enabled: false
  schedule: "*/15 * * * *"
  # s3://BUCKET/PREFIX, or a directory below /backup on existingClaim, or a directory on one of extraVolumeMounts.
  to: ""
  existingClaim: ""
  # A job that runs longer is stopped, because no other starts meanwhile. 0: no limit.
  activeDeadlineSeconds: 3600
  keep: 7d
  # Lets a much shorter `keep` remove most of the backup. Set it for one run.
  confirmKeep: false
  # A secret with AWS_ACCESS_KEY_ID and the other variables; see docs/reference/backup.md.
  existingSecret: ""
  serviceAccountName: ""
  # For example a private CA, and AWS_CA_BUNDLE with its path.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  podAnnotations: {}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

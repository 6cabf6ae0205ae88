# One node; values-ha.yaml has the changes for high availability. See docs/guides/deployment.md.

# Change this with `helm upgrade`, which drains nodes before they stop; `kubectl scale` does not.
nodes: 1
# Replicas of each range: 1, 3, 5, 7 or 9, and at most `nodes`.
replicationFactor: 1

# Built from deploy/Dockerfile.
image: genomdb:local
imagePullSecrets: []

# The volume of each node; Kubernetes does not let an upgrade change these.
storage:
  size: 100Gi
  className: ""

# Secrets with tls.crt and tls.key; the chart generates those that are not named.
tls:
  clientSecret: ""
  # Further DNS names of the generated certificate for clients.
  extraNames: []
  # Also needs ca.crt. The certificate has the DNS name genomdb-cluster, and is valid for servers and clients.
  clusterSecret: ""

# A secret whose entry `token` is registered as `admin` at installation; generated if it is not named.
adminTokenSecret: ""
# A secret whose entry `key`, from `openssl rand -hex 32`, turns on encryption at rest.
encryptionKeySecret: ""
# Starts the nodes with --production: tokens without a user have no rights. Needs encryptionKeySecret.
production: false

backup:
  # A cron schedule, such as "0 2 * * *"; empty for no backups.
  schedule: ""
  # Either an s3://, gs:// or az:// URL, or the name of a PersistentVolumeClaim.
  url: ""
  claim: ""
  keep: 7

service:
  type: ClusterIP
  annotations: {}
  # ClientIP keeps a client at the node that has its session and its results. Some load balancers accept only None.
  sessionAffinity: ClientIP
# The address family of the pods and the services: IPv4 or IPv6.
ipFamily: IPv4

# Whether the jobs are hooks of Helm, which Argo CD runs too. Set this to false for `helm template | kubectl apply`;
# no job then drains the nodes that a smaller `nodes` stops.
hooks: true

# Further settings of `genomdb serve --config`, such as `queries` or `allow_load_from`.
config: {}

# These apply to the nodes and to all jobs.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
serviceAccountName: ""
nodeSelector: {}
tolerations: []
podLabels: {}
# The user and the group of the containers, or `auto` if the platform assigns them, as OpenShift does.
userId: 7400

# Labels of all objects and pods.
commonLabels: {}

podAnnotations: {}
resources:
  requests: {cpu: "1", memory: 4Gi}
  # Queries use up to half of this limit.
  limits: {memory: 8Gi}
jobResources:
  requests: {cpu: 100m, memory: 512Mi}

# Whether each node needs a machine of its own.
separateHosts: true
# Time for a restarted node to catch up before a rolling update stops the next one.
minReadySeconds: 30
# A stopping pod keeps serving for this long, until load balancers have dropped it.
shutdownDelaySeconds: 10
# The longest wait for nodes to join or drain; `helm --timeout` also limits it.
resizeTimeoutSeconds: 86400

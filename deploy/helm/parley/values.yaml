# docs/operations/kubernetes.md explains this chart. values.schema.json rejects unknown keys.

# No image is published: build deploy/Dockerfile and push it to your registry.
image:
  repository: ""  # Required.
  tag: ""         # Required, unless digest is set.
  digest: ""      # sha256:...
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Required. The text of a Parley config file, without the key host: --set-file config=parley.yaml. It is a string because Helm would
# convert values such as off, 1.10 and 010. Running hosts reload it; a change to its namespace or databases replaces the pods.
config: ""

# The entry of the config's environments to install. Its key host overrides the value host.
environment: ""

# Files beside the config file, by name. Helm keeps four compressed copies of them in one Secret of 1 MiB, which leaves
# room for about 500 KiB of modules. Put larger ones in a registry.
files: {}        # text, such as JSON schemas and trusted keys
binaryFiles: {}  # base64, such as small .wasm modules

# The key host of the config file; see parley sample-config. A change replaces the pods. The chart sets http, api.listen and drain.
host:
  redis: ""  # Required, without a password: rediss://parley@redis.example:6379.
  # redis_password_file: /secrets/redis/password
  # memory_budget: 1GiB  # Default: resources.limits.memory.
  # console:
  #   oidc:  # Single sign-on. redirect_url defaults to the console's /login/callback at https://INGRESS.HOST.
  #     issuer: https://id.example.com
  #     client_id: parley
  #     client_secret: file:/secrets/oidc/client-secret
  #     allow: [{groups: [support], role: operate}]

# Names of existing Secrets. Each is mounted at /secrets/NAME, and hosts reload it when it changes.
secrets: []
env: []
envFrom: []

# An existing Secret of the type kubernetes.io/dockerconfigjson, for oci:// sources in a private registry.
registrySecret: ""

# A volume for pulled and compiled modules. The default is an emptyDir, which outlasts a container; {persistentVolumeClaim: {claimName: NAME}},
# with ReadWriteMany, also outlasts a pod. Hosts run the machine code in it, so let nothing else write to it.
cache: {}

# For the pods of hosts and hooks. Sidecars start before Parley and stop after it; their securityContext defaults to Parley's.
sidecars: []
extraVolumes: []
extraVolumeMounts: []  # of Parley's containers

replicas: 2       # Ignored with autoscaling.
drainSeconds: 30  # Time that running handlers get when a pod stops.
noApply: false    # Only run the plugins; something else applies the definitions.
logFormat: json

# The HTTP API, webhooks and the console, served by every host.
api:
  enabled: true
  service:
    type: ClusterIP
    port: 8080
    annotations: {}

ingress:
  enabled: false
  className: ""
  annotations: {}
  host: ""
  paths: [/]  # [/hooks] exposes only the webhooks.
  tlsSecretName: ""

# Runs parley apply --allow-rollback after each install, upgrade and rollback. Skipped with noApply.
applyConfig: true

# Runs parley apply --dry-run --check-plugins before each install and upgrade, so that an invalid config or plugin fails the release. Skipped with noApply.
# Even without it, an upgrade fails while hosts of an earlier storage format run: see parley docs upgrading.
checkConfig: true

# Runs parley database migrate at the same time, if the config has databases.
migration:
  enabled: true
  # The URL of the role that owns the schema, by database: {shop: {name: shop-owner, key: url}}. Hosts never get it. Without one, the
  # hosts' role owns the schema.
  ownerUrlSecrets: {}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# These two need the Prometheus Operator. Its Prometheus usually selects them by a label such as release: kube-prometheus-stack.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}

# A ConfigMap for Grafana's dashboard sidecar.
dashboards:
  enabled: false
  labels: {grafana_dashboard: "1"}
  annotations: {}

# Scales on ready and locked messages. Needs KEDA, and a Prometheus that scrapes the hosts.
autoscaling:
  enabled: false
  prometheusUrl: ""
  minReplicas: 2  # At least 1, because the hosts export the backlog.
  maxReplicas: 10
  backlogPerReplica: 1000
  queues: []  # Default: the queues of the config's plugins, and its templates, such as tenant-*.
  authenticationRef: {}  # A KEDA TriggerAuthentication for Prometheus: {name: prometheus}.
  authModes: ""          # Its kinds, such as bearer.

resources:
  requests: {cpu: 250m, memory: 256Mi}
  # limits: {memory: 1Gi}  # Set one: the host stays within it. Without it, each host may use 75% of its node's memory.
serviceAccountName: ""  # An existing one. Parley does not use the Kubernetes API.
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []  # Default: prefer different nodes.

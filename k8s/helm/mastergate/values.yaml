# Where Redis is. One of the next four: sentinel.addresses, cluster, upstream, redis.enabled.
sentinel:
  # The service of your sentinels, the headless one if there is one, such as [redis-headless:26379]. One name is enough.
  addresses: []
  # What the sentinels call the master; also for those of this chart.
  masterName: mymaster
# Nodes of a Redis Cluster, such as [redis-cluster:6379].
cluster: []
# Redis without sentinels, such as a managed one: [my-redis.example.com:6379].
upstream: []
redis:
  # Servers and sentinels of this chart.
  enabled: false
  servers: 3
  sentinels: 3
  image: redis:7.4-bookworm
  # Lines for redis.conf, after those that the chart brings.
  config: ""
  # Of the servers. A server needs twice its data while it saves.
  resources:
    requests: {cpu: 100m, memory: 512Mi, ephemeral-storage: 16Mi}
    limits: {cpu: "1", memory: 512Mi, ephemeral-storage: 64Mi}
  # Volumes stay when the release is uninstalled. An empty class is the cluster's own. A server's volume needs four times its maxmemory,
  # which is 60 % of its memory limit: 2Gi suit the limit above. An upgrade cannot change these sizes; k8s/README.md says how to expand a claim.
  storage: {class: "", servers: 1Gi, sentinels: 64Mi}
  # How long the master may be silent before another takes over, in milliseconds.
  downAfter: 5000
  # Metrics of each server, which serviceMonitor.enabled has collected too.
  exporter: {enabled: false, image: "oliver006/redis_exporter:v1.62.0-alpine"}
  # For the pods of servers and sentinels; the same words without `redis.` are for Mastergate.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # By default they are spread over nodes where that is possible.
  topologySpreadConstraints: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

# A copy of all data, made through Mastergate; not of a Redis Cluster. NOTES.txt says how to restore it.
backup:
  enabled: false
  schedule: "17 2 * * *"
  # So many are kept.
  keep: 14
  storage: {class: "", size: 5Gi}
  # A restore holds all data once more, and a backup the largest value. So give them the memory of a server.
  memory: 512Mi

# Each password either as text (value) or in a Secret of yours (secret, key). One that changes is taken over without a restart.
# Line breaks around a value are dropped. Blanks around it are refused: such a password needs a Secret.
passwords:
  # What Mastergate shows to Redis. With redis.enabled, what is missing here is made up and kept; `helm template` and Argo CD cannot
  # see what was made up before, and need all three.
  redis: {value: "", secret: "", key: redis}
  # What it shows to the sentinels. Those of Bitnami's chart have the password of Redis.
  sentinel: {value: "", secret: "", key: sentinel}
  # What applications show to Mastergate; several may stand on lines of their own. Without one, in front of your own Redis, that of Redis.
  clients: {value: "", secret: "", key: clients}

# Any other setting of Mastergate, as in its configuration file (`mastergate run --help-all`). Behind an ingress, for example:
#   http:
#     # The network of your pods, with those of the controller in it.
#     trusted_proxies: [10.0.0.0/8]
#     forwarded_header: x-forwarded-for
#     # Who may come by the ingress; by default those of the allowlist. The controller must see the clients' own addresses.
#     forwarded_allow: [192.168.0.0/16]
#     # Only pods that connect directly may run administrative commands.
#     # Leave the second rule out if clients from outside reach the service below with
#     # the externalTrafficPolicy Cluster: they connect directly too, with a node's address.
#     acl: ["+* -@admin -flushall -flushdb -swapdb -config -acl", "direct=10.0.0.0/8 +*"]
#   client:
#     # A pod that connects directly looks like a controller that names no client, and would get 403.
#     # With this line, such a controller gets the rights of a pod, and a proxy that is not trusted
#     # is judged by its own address. Leave it out if no pod connects directly.
#     accepted_gaps: [http.trusted_proxies]
# Without a password, the chart sets client.allow to the private networks. With any allowlist, proxy_protocol needs proxy_protocol_from.
# It also sets admin.commands_allow to loopback, so commands inside the pod need no admin.token.
settings: {}
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

image:
  repository: mastergate
  # Empty for the version that the chart belongs to.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
replicaCount: 2
resources:
  requests: {cpu: 250m, memory: 64Mi, ephemeral-storage: 16Mi}
  # As many cores as threads (settings.threads, 2).
  limits: {cpu: "2", memory: 512Mi, ephemeral-storage: 64Mi}
# How long running commands may take when a pod ends.
drainSeconds: 25
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 6
  # Of each pod, in cores: not a share of its small request.
  cpu: "1"
podDisruptionBudget: {enabled: true, maxUnavailable: 1}
# A second service, NAME-replicas, whose reads are answered by the replicas. With redis.enabled it refuses to write.
replicas: {enabled: false, replicaCount: 2}
# Whether writes wait for the replicas, so that no acknowledged one is lost in a failover. They are refused while no replica is in step.
confirmWrites: false
# Port 26379 of the service answers as a sentinel does, and sends clients to announce: host:port, empty for NAME.NAMESPACE.
sentinelPort: {enabled: false, announce: ""}

service:
  type: ClusterIP
  annotations: {}
  ports: {redis: 6379, http: 7379}
  # Numbers for NodePort and LoadBalancer; 0 for any.
  nodePorts: {redis: 0, http: 0}
  loadBalancerClass: ""
  # Who may come from outside; empty for everybody.
  loadBalancerSourceRanges: []
  # Local keeps clients' addresses and leads to nodes with a Mastergate alone; Cluster leads there from every node. Empty for Local with a
  # load balancer, and Cluster with NodePort.
  externalTrafficPolicy: ""
ingress:
  # The HTTP gateway. It needs a password; the example at `settings` adds an allowlist.
  enabled: false
  className: ""
  annotations: {}
  hosts: []
  # The Secret with the certificate for these hosts.
  tlsSecret: ""
httpRoute:
  # The HTTP gateway by the Gateway API, beside the Ingress or in its place.
  enabled: false
  # Your Gateway, and its listener with TLS: [{name: gateway, namespace: gateway, sectionName: https}]
  parentRefs: []
  hosts: []
  # With tls: the ConfigMap whose ca.crt has signed Mastergate's certificate. Needs Gateway API 1.4.
  caConfigMap: ""
# TLS for clients, and with redis.enabled on every leg. The ports stay, and none speaks without TLS.
tls:
  # Whether the Redis and the sentinels that you have already speak TLS too. ca.crt must have signed their certificates; else set
  # settings.redis.tls_ca and settings.sentinel.tls_ca.
  upstream: false
  # With tls.crt, tls.key and ca.crt, valid for NAME, NAME-redis and NAME-sentinel, where NAME is that of the service ...
  secret: ""
  # ... or by cert-manager: {kind: ClusterIssuer, name: my-ca}. It must be an issuer with a CA.
  issuer: {}
  # Further names by which clients connect.
  names: []

networkPolicy:
  enabled: true
  # Namespaces of the ingress controller, of the Gateway's pods and of Prometheus.
  ingressNamespace: ingress-nginx
  gatewayNamespace: gateway
  monitoringNamespace: monitoring
  # Further rules for Mastergate's pods.
  extraIngress: []
  extraEgress: []
serviceMonitor: {enabled: false, interval: 15s, labels: {}}
prometheusRule: {enabled: false, labels: {}}
# A ConfigMap that Grafana's sidecar finds.
dashboard: {enabled: false}

# For every object, and for Mastergate's pods alone.
labels: {}
annotations: {}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
# By default pods are spread over nodes where that is possible.
topologySpreadConstraints: []
priorityClassName: ""
serviceAccountName: ""
# OpenShift chooses the users of pods itself.
openshift: false
clusterDomain: cluster.local
# The name of the service, with which all other names begin. Copies of this chart in one release need different ones.
fullnameOverride: ""

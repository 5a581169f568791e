redis:
  enabled: true
  servers: 2
  sentinels: 5
  config: |
    maxmemory-policy allkeys-lru
  storage: {class: fast, servers: 20Gi}
  exporter: {enabled: true}
  nodeSelector: {disk: ssd}
  tolerations: [{key: redis, operator: Exists}]
  priorityClassName: high
backup: {enabled: true}
passwords:
  clients: {secret: applications, key: password}
tls:
  issuer: {kind: ClusterIssuer, name: my-ca}
  names: [redis.example.com]
replicas: {enabled: true}
settings:
  http:
    trusted_proxies: [10.0.0.0/8]
    forwarded_header: x-forwarded-for
    forwarded_allow: [192.0.2.0/24]
    acl: ["+* -@admin -flushall -flushdb -swapdb", "direct=10.0.0.0/8 +*"]
    token_rights: narrow
autoscaling: {enabled: true}
service:
  type: LoadBalancer
  loadBalancerSourceRanges: [192.0.2.0/24]
  annotations: {example.com/internal: "true"}
ingress: {enabled: true, className: nginx, hosts: [redis.example.com], tlsSecret: redis-example-com}
httpRoute:
  enabled: true
  parentRefs: [{name: gateway, namespace: gateway, sectionName: https}]
  hosts: [redis.example.com]
  caConfigMap: my-ca
serviceMonitor: {enabled: true, labels: {release: prometheus}}
prometheusRule: {enabled: true}
dashboard: {enabled: true}
labels: {team: data}
annotations: {example.com/owner: data}
podAnnotations: {example.com/pod: "yes"}
podLabels: {tier: cache}
nodeSelector: {kubernetes.io/arch: amd64}
tolerations: [{key: proxy, operator: Exists}]
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app.kubernetes.io/component: mastergate}
priorityClassName: high
imagePullSecrets: [{name: registry}]
sentinelPort: {enabled: true}
confirmWrites: true

# Mastergate behind an ingress, mounted at /etc/mastergate. `mastergate run --help-all` lists every key.
sentinel:
  # One name with the addresses of all sentinels.
  addresses: [sentinel:26379]
  # The master's name is that of cluster.env.
  password: file:/run/secrets/mastergate/sentinel
redis:
  password: file:/run/secrets/mastergate/redis
# Take the # away so that no acknowledged write is lost in a failover. Writes then wait for the replicas, and are refused without one.
# writes: {confirm: replicas}
listen:
  address: ":6379"
http:
  address: ":7379"
  # The pods of the ingress controller. Their word counts for who a client is.
  trusted_proxies: [10.0.0.0/8]
  # The header that the controller writes. A client could send the other one itself.
  forwarded_header: x-forwarded-for
  # Later rules win. Everybody with the password may read and write; what harms all, only your own network.
  acl:
    - "+* -@admin -flushall -flushdb -config -acl"
    # Remove this rule unless the controller sees the clients' own addresses (k8s/README.md). A node's address is in this range too.
    - "ip=10.0.0.0/8 +*"
admin:
  address: ":9379"
  # Whoever may scrape the metrics can read the status page too.
  hide_keys: true
  # Probes come from the node, Prometheus from its pod: private addresses all. The NetworkPolicy says which pods.
  allow: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  # Failover, pause and resume only from inside the pod: kubectl exec … -- mastergate failover.
  commands_allow: [127.0.0.1, "::1"]
client:
  # From where anybody may connect at all: pods, the ingress controller's among them, and your private networks. Who comes by the ingress is
  # judged by http.acl.
  allow: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  # One a line: with a second one, applications can change from one to the other.
  passwords: [file:/run/secrets/mastergate/clients]
log:
  format: json
# Less than the pod's terminationGracePeriodSeconds, the preStop's pause counted.
# As many loops as the container may use cores.
threads: 2
drain_timeout: 25s

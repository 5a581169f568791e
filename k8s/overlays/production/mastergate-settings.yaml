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
  # The pods of the ingress controller. Their word counts for who a client is. Narrow this to the network of your pods, but keep the
  # controller in it: the requests of one that is not listed get 403.
  trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  # The header that the controller writes. A client could send the other one itself.
  forwarded_header: x-forwarded-for
  # Who may come by the ingress: private networks, until you name yours. ["0.0.0.0/0", "::/0"] admits everybody who has the password.
  # The controller must see the clients' own addresses for this (k8s/README.md), because a node's address is a private one too.
  forwarded_allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  # Later rules win. Everybody with the password may read and write. Only pods that connect directly may run administrative commands.
  acl:
    - "+* -@admin -flushall -flushdb -swapdb -config -acl"
    # The network of your pods. No request that comes by the ingress matches direct=, whatever address the controller sees.
    - "direct=10.0.0.0/8 +*"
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
  # judged by http.forwarded_allow.
  allow: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  # One a line: with a second one, applications can change from one to the other.
  passwords: [file:/run/secrets/mastergate/clients]
log:
  format: json
# Less than the pod's terminationGracePeriodSeconds, the preStop's pause counted.
# As many loops as the container may use cores.
threads: 2
drain_timeout: 25s

# Mastergate in front of servers that are there already, mounted at /etc/mastergate. `mastergate run --help-all` lists every setting.
sentinel:
  # The service of the sentinels, the headless one if there is one: `redis-headless` with Bitnami's chart, `redis-ha` with DandyDeveloper's,
  # `rfs-NAME` with Spotahome's operator. One name is enough.
  addresses: [redis-headless:26379]
  # The name that the sentinels give the master. A wrong one is answered by those that they know.
  master_names: [mymaster]
  # Without a password at your sentinels, take the line out; likewise below.
  password: file:/run/secrets/mastergate/sentinel
redis:
  password: file:/run/secrets/mastergate/redis
# In place of `sentinel`, for a Redis Cluster and for a managed Redis:
# cluster: [redis-cluster:6379]
# upstream: my-redis.example.amazonaws.com:6379
# With TLS for applications: address: "off", tls_address: ":6379", and the certificate of a Secret redis-tls as tls_cert:
# /run/secrets/mastergate/tls.crt and tls_key: /run/secrets/mastergate/tls.key. Likewise below `http`.
listen:
  address: ":6379"
http:
  address: ":7379"
admin:
  address: ":9379"
  # Probes come from the node, Prometheus from its pod: private addresses all. The NetworkPolicy says which pods.
  allow: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
  commands_allow: [127.0.0.1, "::1"]
client:
  # One a line: with a second one, applications can change from one to the other.
  passwords: [file:/run/secrets/mastergate/clients]
log:
  format: json
threads: 2
# Less than the pod's terminationGracePeriodSeconds, the preStop's pause counted.
drain_timeout: 25s

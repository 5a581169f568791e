# The configuration of Mastergate. `mastergate config-reference` prints every setting with its default.
#
#   mastergate check-config /etc/mastergate/mastergate.yaml    # ok, or what is wrong, with its line
#   systemctl enable --now mastergate                          # start it, now and with the system
#
# Most later changes take effect by themselves. `mastergate reload` names those that need a restart. A changed file in
# /etc/mastergate/secrets takes `systemctl reload mastergate`.
#
# The manual: /usr/share/doc/mastergate/manual/Documentation.md

# The sentinels, and the name by which they know the master. To follow one server without sentinels, put
# `upstream: redis.example:6379` in the place of this section.
sentinel:
  addresses: [127.0.0.1:26379]
  master_names: [mymaster]
  # password: file:/run/credentials/mastergate.service/sentinel

# redis:
#   password: file:/run/credentials/mastergate.service/redis

# TLS to Redis and the sentinels. The service's user must be able to read these files.
# tls: true
# tls_ca: /etc/mastergate/ca.crt
# tls_cert: /etc/mastergate/mastergate.crt
# tls_key: /etc/mastergate/mastergate.key

# Where clients connect. Only this machine can reach these addresses. For others, write ":6379" and ":7379", and say
# below who may come. A Redis server on this machine that has port 6379 needs another one, or Mastergate does.
listen:
  address: 127.0.0.1:6379
http:
  address: 127.0.0.1:7379

# client:
#   password: file:/run/credentials/mastergate.service/clients
#   allow: [127.0.0.1, "::1", 10.0.0.0/8]

# Three choices that are off by default. `mastergate doctor` tells which of them would work for your servers.

# Gain: A crashed master is replaced at once, without the long timeout.
# Price: Nearly every restart of the master moves it to a replica.
# failover.leader: mastergate

# Gain: An acknowledged write survives a failover.
# Price: Writes are slower, and a failover needs two replicas.
# writes.confirm: replicas

# Gain: Job workers get a closed connection, not an error that ends them.
# Price: A client library may then repeat a write.
# This line needs a restart or `mastergate upgrade`.
# failover.connections: direct

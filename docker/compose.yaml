# One master, two replicas, three sentinels, and Mastergate in front of them.
#
#   docker compose -f docker/compose.yaml up --build
#   curl http://127.0.0.1:7379/SET/hello/world        # {"SET":[true,"OK"]}
#   redis-cli -p 6379 GET hello
#
# The profile "cluster" is another scenario, a Redis Cluster of six with a Mastergate of its own in front, on other ports:
#
#   docker compose -f docker/compose.yaml --profile cluster up --build cluster-mastergate
#   curl http://127.0.0.1:7380/MSET/one/1/two/2
#
# The servers start by the scripts that Kubernetes uses (k8s/base/scripts): whoever comes back asks the sentinels who it is.
# Redis and the sentinels have passwords, made up at the first start. Mastergate's own ports are published on the
# machine's loopback only; MASTERGATE_CLIENT_PASSWORD sets a password for its clients.
name: mastergate

# Addresses that are known beforehand, so that a name leads somewhere also while its container is down. Sentinels stand still
# while they look a name up, and an engine's DNS asks the outside world for names that it has lost.
x-hardened: &hardened
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  extra_hosts:
    - redis-1:${SUBNET:-172.30.79}.11
    - redis-2:${SUBNET:-172.30.79}.12
    - redis-3:${SUBNET:-172.30.79}.13
    - sentinel-1:${SUBNET:-172.30.79}.21
    - sentinel-2:${SUBNET:-172.30.79}.22
    - sentinel-3:${SUBNET:-172.30.79}.23
    - node-1:${SUBNET:-172.30.79}.41
    - node-2:${SUBNET:-172.30.79}.42
    - node-3:${SUBNET:-172.30.79}.43
    - node-4:${SUBNET:-172.30.79}.44
    - node-5:${SUBNET:-172.30.79}.45
    - node-6:${SUBNET:-172.30.79}.46

x-environment: &environment
  MASTER_NAME: mymaster
  FIRST_MASTER: redis-1
  SERVERS: redis-1 redis-2 redis-3
  SENTINELS: sentinel-1 sentinel-2 sentinel-3
  START_WAIT: "30"
  # Short, to try a failover. The manual advises 5000 for production.
  DOWN_AFTER: "2000"
  FAILOVER_TIMEOUT: "10000"

x-redis: &redis
  <<: *hardened
  image: ${REDIS_IMAGE:-redis:7.4-bookworm}
  user: "999:999"
  entrypoint: [sh, /scripts/redis.sh]
  depends_on:
    secrets: {condition: service_completed_successfully}
  healthcheck:
    # A server that loads its data answers with an error and is not healthy yet.
    test: ["CMD-SHELL", "REDISCLI_AUTH=$$(cat /secrets/redis) redis-cli PING | grep -q PONG"]
    interval: 2s
    timeout: 2s
    retries: 5

x-node: &node
  <<: *redis
  profiles: [cluster]
  entrypoint: [sh, /scripts/start-node.sh]

x-node-environment: &node-environment
  NODES: node-1 node-2 node-3 node-4 node-5 node-6
  REPLICAS: "1"
  PASSWORD_FILE: /secrets/redis

x-mastergate: &mastergate
  <<: *hardened
  image: ${MASTERGATE_IMAGE:-mastergate:latest}
  build:
    context: ..
    dockerfile: docker/Dockerfile
    args:
      BUILD_IMAGE: ${BUILD_IMAGE:-swift:6.3-bookworm}
      RUN_IMAGE: ${RUN_IMAGE:-debian:bookworm-slim}
  volumes: ["secrets:/secrets:ro"]
  # Longer than the program takes to drain.
  stop_grace_period: 15s

x-sentinel: &sentinel
  <<: *hardened
  image: ${REDIS_IMAGE:-redis:7.4-bookworm}
  user: "999:999"
  entrypoint: [sh, /scripts/sentinel.sh]
  depends_on:
    secrets: {condition: service_completed_successfully}
  healthcheck:
    test: ["CMD-SHELL", "REDISCLI_AUTH=$$(cat /secrets/sentinel) redis-cli -p 26379 PING | grep -q PONG"]
    interval: 2s
    timeout: 2s
    retries: 5

services:
  # Runs once: passwords, and volumes that belong to Redis's user.
  secrets:
    image: ${REDIS_IMAGE:-redis:7.4-bookworm}
    user: "0:0"
    entrypoint: [sh, -c, "sh /secrets.sh && chown 999:999 /volumes/*"]
    read_only: true
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE]
    security_opt: ["no-new-privileges:true"]
    network_mode: none
    volumes:
      - ./secrets.sh:/secrets.sh:ro
      - secrets:/secrets
      - redis-1:/volumes/redis-1
      - redis-2:/volumes/redis-2
      - redis-3:/volumes/redis-3
      - sentinel-1:/volumes/sentinel-1
      - sentinel-2:/volumes/sentinel-2
      - sentinel-3:/volumes/sentinel-3
      - node-1:/volumes/node-1
      - node-2:/volumes/node-2
      - node-3:/volumes/node-3
      - node-4:/volumes/node-4
      - node-5:/volumes/node-5
      - node-6:/volumes/node-6

  redis-1:
    <<: *redis
    environment: {<<: *environment, SELF: redis-1}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.11"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "../k8s/base/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "redis-1:/data"]
  redis-2:
    <<: *redis
    environment: {<<: *environment, SELF: redis-2}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.12"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "../k8s/base/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "redis-2:/data"]
  redis-3:
    <<: *redis
    environment: {<<: *environment, SELF: redis-3}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.13"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "../k8s/base/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "redis-3:/data"]

  sentinel-1:
    <<: *sentinel
    environment: {<<: *environment, SELF: sentinel-1}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.21"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "secrets:/secrets:ro", "sentinel-1:/data"]
  sentinel-2:
    <<: *sentinel
    environment: {<<: *environment, SELF: sentinel-2}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.22"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "secrets:/secrets:ro", "sentinel-2:/data"]
  sentinel-3:
    <<: *sentinel
    environment: {<<: *environment, SELF: sentinel-3}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.23"}}
    volumes: ["../k8s/base/scripts:/scripts:ro", "secrets:/secrets:ro", "sentinel-3:/data"]

  mastergate:
    <<: *mastergate
    depends_on:
      secrets: {condition: service_completed_successfully}
    environment:
      MASTERGATE_SENTINEL: sentinel-1,sentinel-2,sentinel-3
      MASTERGATE_MASTER_NAME: mymaster
      MASTERGATE_SENTINEL_PASSWORD: file:/secrets/sentinel
      MASTERGATE_REDIS_PASSWORD: file:/secrets/redis
      # Who comes by the published ports has an address of the container network's gateway.
      MASTERGATE_ALLOW: 127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      MASTERGATE_ADMIN: ":9379"
      MASTERGATE_ADMIN_ALLOW: 127.0.0.0/8,::1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      # A foreign web page can point its own name at 127.0.0.1.
      MASTERGATE_HTTP_HOSTS: localhost,127.0.0.1,mastergate,cluster-mastergate
      MASTERGATE_CLIENT_PASSWORD: ${MASTERGATE_CLIENT_PASSWORD:-}
      # Remove this line before you publish the ports on another address than loopback.
      MASTERGATE_CLIENT_ACCEPTED_GAPS: client.password
    ports: ["127.0.0.1:${RESP_PORT:-6379}:6379", "127.0.0.1:${HTTP_PORT:-7379}:7379", "127.0.0.1:${ADMIN_PORT:-9379}:9379"]
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.31"}}

  node-1:
    <<: *node
    environment: {<<: *node-environment, SELF: node-1, POD_IP: "${SUBNET:-172.30.79}.41"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.41"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-1:/data"]
  node-2:
    <<: *node
    environment: {<<: *node-environment, SELF: node-2, POD_IP: "${SUBNET:-172.30.79}.42"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.42"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-2:/data"]
  node-3:
    <<: *node
    environment: {<<: *node-environment, SELF: node-3, POD_IP: "${SUBNET:-172.30.79}.43"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.43"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-3:/data"]
  node-4:
    <<: *node
    environment: {<<: *node-environment, SELF: node-4, POD_IP: "${SUBNET:-172.30.79}.44"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.44"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-4:/data"]
  node-5:
    <<: *node
    environment: {<<: *node-environment, SELF: node-5, POD_IP: "${SUBNET:-172.30.79}.45"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.45"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-5:/data"]
  node-6:
    <<: *node
    environment: {<<: *node-environment, SELF: node-6, POD_IP: "${SUBNET:-172.30.79}.46"}
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.46"}}
    volumes: ["../k8s/base/scripts:/common:ro", "../k8s/cluster/scripts:/scripts:ro", "../k8s/cluster/redis.conf:/config/redis.conf:ro", "secrets:/secrets:ro", "node-6:/data"]
  # Runs once: makes a cluster of the nodes. Later it changes nothing.
  create-cluster:
    <<: *node
    restart: on-failure
    entrypoint: [sh, /scripts/create-cluster.sh]
    environment: *node-environment
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
      node-4: {condition: service_healthy}
      node-5: {condition: service_healthy}
      node-6: {condition: service_healthy}
    healthcheck: {disable: true}
    networks: [redis]
    volumes: ["../k8s/cluster/scripts:/scripts:ro", "secrets:/secrets:ro"]

  cluster-mastergate:
    <<: *mastergate
    profiles: [cluster]
    depends_on:
      create-cluster: {condition: service_completed_successfully}
    environment:
      MASTERGATE_CLUSTER: node-1,node-2,node-3,node-4,node-5,node-6
      MASTERGATE_REDIS_PASSWORD: file:/secrets/redis
      MASTERGATE_ALLOW: 127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      MASTERGATE_ADMIN: ":9379"
      MASTERGATE_ADMIN_ALLOW: 127.0.0.0/8,::1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      # A foreign web page can point its own name at 127.0.0.1.
      MASTERGATE_HTTP_HOSTS: localhost,127.0.0.1,mastergate,cluster-mastergate
      MASTERGATE_CLIENT_PASSWORD: ${MASTERGATE_CLIENT_PASSWORD:-}
      # Remove this line before you publish the ports on another address than loopback.
      MASTERGATE_CLIENT_ACCEPTED_GAPS: client.password
    ports: ["127.0.0.1:${CLUSTER_RESP_PORT:-6380}:6379", "127.0.0.1:${CLUSTER_HTTP_PORT:-7380}:7379", "127.0.0.1:${CLUSTER_ADMIN_PORT:-9380}:9379"]
    networks: {redis: {ipv4_address: "${SUBNET:-172.30.79}.51"}}

networks:
  redis:
    ipam:
      config:
        - subnet: ${SUBNET:-172.30.79}.0/24

volumes:
  secrets: {}
  redis-1: {}
  redis-2: {}
  redis-3: {}
  sentinel-1: {}
  sentinel-2: {}
  sentinel-3: {}
  node-1: {}
  node-2: {}
  node-3: {}
  node-4: {}
  node-5: {}
  node-6: {}

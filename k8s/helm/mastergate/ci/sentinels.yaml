sentinel: {addresses: ["redis-headless:26379"]}
passwords:
  redis: {secret: redis, key: redis-password}

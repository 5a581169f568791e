# The scripts of servers and sentinels; modules.sh, passwords.sh, volume.sh and waits.sh are for the nodes of a Redis Cluster too.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
configMapGenerator:
  - name: redis-scripts
    files: [ask.sh, cli.sh, modules.sh, passwords.sh, redis.sh, redis-stop.sh, role.sh, sentinel.sh, succession.sh, volume.sh, waits.sh]

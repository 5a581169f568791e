# A Redis Cluster of six, Mastergate in front of it, and the application that counts hits as a plain client.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redis-cluster
labels:
  - pairs: {app.kubernetes.io/part-of: redis-cluster}
    includeTemplates: true
resources:
  - namespace.yaml
  - redis-cluster.yaml
  - create-cluster.yaml
  - ../base/mastergate
  - ../base/scripts
  - ../base/network
  - hit-counter
  - network-policies.yaml
configMapGenerator:
  - name: redis-cluster-nodes
    envs: [cluster.env]
  - name: redis-cluster-scripts
    files: [scripts/start-node.sh, scripts/stop-node.sh, scripts/create-cluster.sh, scripts/join-cluster.sh, scripts/nodes.sh]
  - name: redis-cluster-config
    files: [redis.conf]
  - name: mastergate-config
    files: [mastergate.yaml=mastergate-settings.yaml]
# For a demonstration. Otherwise use files that are not committed, as in overlays/production.
secretGenerator:
  - name: redis-password
    literals: [redis=demo-only-cluster]
    options: {disableNameSuffixHash: true}
  - name: client-password
    literals: [clients=demo-only-clients]
    options: {disableNameSuffixHash: true}

# Everything on a small cluster (kind, minikube, k3s), with passwords that everybody knows and a hit counter behind Mastergate.
#
#   kubectl apply -k k8s/overlays/demo
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mastergate-demo
resources:
  - namespace.yaml
  - ../../base
  - ../../cluster/hit-counter
  - network-policy.yaml
components:
  # Take the # away before what you want; README.md says what each is.
  # - ../../components/load-balancer
  # - ../../components/sentinel-port
  # - ../../components/replicas
  # - ../../components/backup
  # - ../../components/redisinsight-ingress
  # - ../../components/redis-exporter
  # - ../../components/hit-counter-outside
  # - ../../components/certificate
  # - ../../components/tls
secretGenerator:
  - name: redis-password
    literals: [redis=demo-only-redis]
    options: {disableNameSuffixHash: true}
  - name: sentinel-password
    literals: [sentinel=demo-only-sentinel]
    options: {disableNameSuffixHash: true}
  - name: client-password
    literals: [clients=demo-only-clients]
    options: {disableNameSuffixHash: true}
replacements:
  # If this file changes SERVERS or SENTINELS of base/cluster.env, the numbers of pods follow.
  - source: {kind: ConfigMap, name: redis-cluster, fieldPath: data.SERVERS}
    targets:
      - select: {kind: StatefulSet, name: redis}
        fieldPaths: [spec.replicas]
  - source: {kind: ConfigMap, name: redis-cluster, fieldPath: data.SENTINELS}
    targets:
      - select: {kind: StatefulSet, name: sentinel}
        fieldPaths: [spec.replicas]
patches:
  - path: private-clients.yaml
    target: {kind: Deployment, name: mastergate, labelSelector: app.kubernetes.io/name=mastergate}
  # One node has to be enough for it.
  - target: {kind: StatefulSet}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value:
          requests: {cpu: 25m, memory: 32Mi, ephemeral-storage: 16Mi}
          limits: {cpu: 500m, memory: 128Mi, ephemeral-storage: 64Mi}
  - target: {kind: Deployment, name: mastergate}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value:
          requests: {cpu: 25m, memory: 32Mi, ephemeral-storage: 16Mi}
          limits: {cpu: "1", memory: 128Mi, ephemeral-storage: 64Mi}

# For earnest use. Before the first time: the three files of secrets/ (README.md), settings.yaml, mastergate-settings.yaml, and the
# image's name below.
#
#   kubectl apply -k k8s/overlays/production
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mastergate
resources:
  - namespace.yaml
  - settings.yaml
  - ../../base
  - autoscaler.yaml
components:
  - ../../monitoring
  # Take the # away before what you want; README.md says what each is.
  # - ../../components/load-balancer
  # - ../../components/sentinel-port
  # - ../../components/replicas
  # - ../../components/backup
  # - ../../components/http-route
  # - ../../components/http-route-tls
  # - ../../components/redisinsight-route
  # - ../../components/redisinsight-ingress
  # - ../../components/redis-exporter
  # - ../../components/certificate
  # - ../../components/tls
configMapGenerator:
  - name: mastergate-config
    behavior: replace
    files: [mastergate.yaml=mastergate-settings.yaml]
# Their names stay when a password changes: the pods take it over while they run.
secretGenerator:
  - name: redis-password
    files: [secrets/redis]
    options: {disableNameSuffixHash: true}
  - name: sentinel-password
    files: [secrets/sentinel]
    options: {disableNameSuffixHash: true}
  - name: client-password
    files: [secrets/clients]
    options: {disableNameSuffixHash: true}
images:
  - {name: mastergate, newName: registry.example.internal/mastergate, newTag: 0.10.0}
patches:
  - path: ingress.yaml
  - path: spread-sentinels.yaml
  - path: spread-servers.yaml
  # The autoscaler says how many; a number here would undo its decision at every apply.
  - target: {kind: Deployment, name: mastergate, labelSelector: app.kubernetes.io/name=mastergate}
    patch: |
      - op: remove
        path: /spec/replicas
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
  - source: {kind: ConfigMap, name: settings, fieldPath: data.host}
    targets:
      - select: {kind: Ingress, name: mastergate}
        fieldPaths: [spec.rules.0.host, spec.tls.0.hosts.0]
      - select: {kind: HTTPRoute, name: mastergate}
        fieldPaths: [spec.hostnames.0]
  - source: {kind: ConfigMap, name: settings, fieldPath: data.storageClass}
    targets:
      - select: {kind: StatefulSet}
        fieldPaths: [spec.volumeClaimTemplates.0.spec.storageClassName]
        options: {create: true}
      - select: {kind: PersistentVolumeClaim}
        fieldPaths: [spec.storageClassName]
        options: {create: true}
  - source: {kind: ConfigMap, name: settings, fieldPath: data.redisVolume}
    targets:
      - select: {kind: StatefulSet, name: redis}
        fieldPaths: [spec.volumeClaimTemplates.0.spec.resources.requests.storage]
  - source: {kind: ConfigMap, name: settings, fieldPath: data.redisMemory}
    targets:
      - select: {kind: StatefulSet, name: redis}
        fieldPaths:
          - spec.template.spec.containers.[name=redis].resources.requests.memory
          - spec.template.spec.containers.[name=redis].resources.limits.memory
      # A restore holds all data too, and a backup the largest value.
      - select: {kind: CronJob, name: backup}
        fieldPaths: [spec.jobTemplate.spec.template.spec.containers.0.resources.limits.memory]
      - select: {kind: CronJob, name: restore}
        fieldPaths: [spec.jobTemplate.spec.template.spec.containers.0.resources.limits.memory]

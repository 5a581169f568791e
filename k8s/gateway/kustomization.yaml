# Mastergate alone, in front of the Redis that you have. Where that is, mastergate-settings.yaml says; its passwords and the one that
# applications use are in the three files of secrets/ (../README.md).
#
#   kubectl apply -k k8s/gateway
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Yours: that of the applications.
namespace: redis
resources:
  - ../base/alone
# Where your nodes find the image of `make image`:
# images: [{name: mastergate, newName: registry.example/mastergate}]
# For Redis clients from outside the cluster:
# components: [../components/load-balancer]
configMapGenerator:
  - name: mastergate-config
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

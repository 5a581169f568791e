# A login in front of RedisInsight, which has none: port 8080 of its Service. It runs in RedisInsight's pod, so it holds behind any controller.
# Names and passwords are in the Secret redisinsight-login (k8s/README.md); without that, nobody gets in.
#
# Part of ../redisinsight-ingress and ../redisinsight-route. It has only patches, so that both can be used together.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: service.yaml
  - path: deployment.yaml

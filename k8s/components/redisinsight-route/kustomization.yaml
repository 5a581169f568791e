# RedisInsight from outside, by the Gateway API, behind the login of ../redisinsight-login.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - route.yaml
components:
  - ../redisinsight-login

# RedisInsight from outside, by an Ingress, behind the login of ../redisinsight-login.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ingress.yaml
components:
  - ../redisinsight-login

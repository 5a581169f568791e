# The documents that Mastergate follows with --kubernetes: the resources of Aeraki, as far as they say something about Redis.
# Where Aeraki is installed, its own definitions are there already; leave this file out then.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: redisservices.redis.aeraki.io
spec:
  group: redis.aeraki.io
  names: {kind: RedisService, listKind: RedisServiceList, plural: redisservices, singular: redisservice}
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Hosts, type: string, jsonPath: .spec.host}
        - {name: Reads, type: string, jsonPath: .spec.settings.readPolicy}
        - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status'}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [host]
              properties:
                host:
                  description: The names that clients dial.
                  type: array
                  minItems: 1
                  items: {type: string, minLength: 1}
                settings:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    readPolicy: {type: string, enum: [MASTER, PREFER_MASTER, REPLICA, PREFER_REPLICA, ANY]}
                    caseInsensitive: {type: boolean}
                    auth:
                      description: What clients must show. Either plain or secret.
                      type: object
                      properties:
                        plain:
                          type: object
                          required: [password]
                          properties: {username: {type: string}, password: {type: string}}
                        secret:
                          type: object
                          required: [name]
                          properties: {name: {type: string}, usernameField: {type: string}, passwordField: {type: string}}
                redis:
                  description: Which keys belong to which host. The longest prefix decides; one entry without match has the rest.
                  type: array
                  items:
                    type: object
                    required: [route]
                    properties:
                      match:
                        type: object
                        properties:
                          key:
                            type: object
                            properties: {prefix: {type: string}, removePrefix: {type: boolean}}
                      route:
                        type: object
                        required: [host]
                        properties: {host: {type: string}, port: {type: integer, minimum: 1, maximum: 65535}}
                      mirror:
                        type: array
                        items:
                          type: object
                          required: [route]
                          properties:
                            route:
                              type: object
                              required: [host]
                              properties: {host: {type: string}, port: {type: integer, minimum: 1, maximum: 65535}}
                            percentage:
                              type: object
                              properties: {value: {type: number, minimum: 0, maximum: 100}}
                            excludeReadCommands: {type: boolean}
                faults:
                  type: array
                  items:
                    type: object
                    properties:
                      type: {type: string, enum: [DELAY, ERROR]}
                      percentage:
                        type: object
                        properties: {value: {type: number, minimum: 0, maximum: 100}}
                      delay: {type: string}
                      commands: {type: array, items: {type: string}}
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties:
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer}
                      lastTransitionTime: {type: string, format: date-time}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: redisdestinations.redis.aeraki.io
spec:
  group: redis.aeraki.io
  names: {kind: RedisDestination, listKind: RedisDestinationList, plural: redisdestinations, singular: redisdestination}
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Host, type: string, jsonPath: .spec.host}
        - {name: Mode, type: string, jsonPath: .spec.trafficPolicy.connectionPool.redis.mode}
        - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status'}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [host]
              properties:
                host: {type: string, minLength: 1}
                trafficPolicy:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    connectionPool:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        tcp:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          properties: {connectTimeout: {type: string}}
                        redis:
                          type: object
                          properties:
                            mode: {description: CLUSTER for a Redis Cluster., type: string, enum: [PROXY, CLUSTER]}
                            discoveryEndpoints: {type: array, items: {type: string}}
                            auth:
                              description: What is shown to the servers. Either plain or secret.
                              type: object
                              properties:
                                plain:
                                  type: object
                                  required: [password]
                                  properties: {username: {type: string}, password: {type: string}}
                                secret:
                                  type: object
                                  required: [name]
                                  properties: {name: {type: string}, usernameField: {type: string}, passwordField: {type: string}}
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties:
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer}
                      lastTransitionTime: {type: string, format: date-time}

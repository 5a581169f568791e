# Three masters with a replica each, in one StatefulSet.
apiVersion: v1
kind: Service
metadata:
  name: redis-cluster
  labels: {app.kubernetes.io/name: redis-cluster}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: redis-cluster}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: bus, port: 16379, targetPort: bus}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-cluster
  labels: {app.kubernetes.io/name: redis-cluster}
spec:
  serviceName: redis-cluster
  replicas: 6
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: redis-cluster}
  template:
    metadata:
      labels: {app.kubernetes.io/name: redis-cluster}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Longer than the stop script and the end of a server that waits for its replicas together.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10999
        runAsGroup: 10999
        fsGroup: 10999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: redis-cluster}
      containers:
        - name: redis
          image: redis:7.4-bookworm
          imagePullPolicy: IfNotPresent
          command: [sh, /scripts/start-node.sh]
          lifecycle:
            preStop:
              exec: {command: [sh, /scripts/stop-node.sh]}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # In bytes; the start script takes its maxmemory from it.
            - name: MEMORY_LIMIT
              valueFrom: {resourceFieldRef: {containerName: redis, resource: limits.memory}}
            - {name: DOMAIN, value: .$(POD_NAMESPACE).svc.$(CLUSTER_DOMAIN).}
            - {name: SELF, value: $(POD_NAME).redis-cluster}
          envFrom:
            - configMapRef: {name: redis-cluster-nodes}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: bus, containerPort: 16379}
          startupProbe:
            tcpSocket: {port: redis}
            periodSeconds: 2
            failureThreshold: 150
          # An update goes on to the next node once this one has its master's data. A node with a new volume is a master, but of no cluster.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                - export REDISCLI_AUTH="$(cat /run/secrets/redis/password)";
                  redis-cli INFO replication | grep -q -e ^role:master -e ^master_link_status:up &&
                  redis-cli CLUSTER INFO | grep -qE '^cluster_known_nodes:([2-9]|1[0-9])'
            periodSeconds: 5
            timeoutSeconds: 2
          livenessProbe:
            # Some kubelets ignore timeoutSeconds, and the timeout of BusyBox would leave a zombie at each probe.
            exec: {command: [sh, -c, 'export REDISCLI_AUTH="$(cat /run/secrets/redis/password)"; sleep 9 & alarm=$!;
                (redis-cli PING >/dev/null 2>&1; status=$?; kill $alarm; exit $status) & wait $alarm 2>/dev/null && exit 1; wait $!']}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
            limits: {cpu: 500m, memory: 256Mi, ephemeral-storage: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: common, mountPath: /common, readOnly: true}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: password, mountPath: /run/secrets/redis, readOnly: true}
      volumes:
        - name: scripts
          configMap: {name: redis-cluster-scripts}
        - name: config
          configMap: {name: redis-cluster-config}
        - name: password
          secret: {secretName: redis-password, defaultMode: 0440, items: [{key: redis, path: password}]}
        - name: common
          configMap: {name: redis-scripts}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis-cluster
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: redis-cluster}

apiVersion: apps/v1
kind: Deployment
metadata:
  name: redisinsight
spec:
  template:
    metadata:
      annotations: {kubectl.kubernetes.io/default-container: redisinsight}
    spec:
      containers:
        # Named so that it stays the first container, for patches that count.
        - name: redisinsight
        - name: login
          image: nginx:1.28-alpine
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              cat >/tmp/nginx.conf <<'END'
              daemon off;
              pid /tmp/nginx.pid;
              events {}
              http {
                access_log off;
                server_tokens off;
                client_body_temp_path /tmp/body;
                proxy_temp_path /tmp/proxy;
                fastcgi_temp_path /tmp/fastcgi;
                uwsgi_temp_path /tmp/uwsgi;
                scgi_temp_path /tmp/scgi;
                map $http_upgrade $upgrade { default upgrade; "" close; }
                server {
                  listen 8080;
                  listen [::]:8080;
                  auth_basic RedisInsight;
                  auth_basic_user_file /run/secrets/login/auth;
                  client_max_body_size 128m;
                  location / {
                    proxy_pass http://127.0.0.1:5540;
                    proxy_http_version 1.1;
                    proxy_set_header Host $http_host;
                    proxy_set_header Authorization "";
                    proxy_set_header Upgrade $http_upgrade;
                    proxy_set_header Connection $upgrade;
                    proxy_buffering off;
                    proxy_request_buffering off;
                    proxy_read_timeout 1h;
                  }
                }
              }
              END
              # nginx does not start with an address that the kernel lacks.
              [ -e /proc/net/if_inet6 ] || sed -i '/\[::\]/d' /tmp/nginx.conf
              exec nginx -e stderr -c /tmp/nginx.conf
          ports:
            - {name: login, containerPort: 8080}
          readinessProbe:
            tcpSocket: {port: login}
            periodSeconds: 10
          livenessProbe:
            tcpSocket: {port: login}
            periodSeconds: 30
          resources:
            requests: {cpu: 10m, memory: 16Mi, ephemeral-storage: 16Mi}
            limits: {cpu: 200m, memory: 64Mi, ephemeral-storage: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: login, mountPath: /run/secrets/login, readOnly: true}
            - {name: login-tmp, mountPath: /tmp}
      volumes:
        - name: login
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: redisinsight-login, optional: true}
        - name: login-tmp
          emptyDir: {sizeLimit: 16Mi}

# Values with every feature of the chart turned on. make test-stack installs them.
image: {repository: registry.example/parley, tag: "0.11.0"}

host:
  redis: redis://parley@redis:6379
  redis_password_file: /secrets/redis/password
  memory_budget: 1GiB
  outbound: {allow_networks: [10.96.0.0/12]} # the cluster's Services, for the push plugin
  console:
    path: /console
    oidc: {issuer: "https://id.example", client_id: parley, client_secret: "file:/secrets/oidc/client-secret", allow: [{groups: [support], role: operate}]}
resources:
  requests: {cpu: "1", memory: 1280Mi}
  limits: {memory: 1280Mi}

cache: {emptyDir: {}}
registrySecret: registry
sidecars: # such as one that keeps an IAM token in a file for redis_password_file
  - {name: token, image: registry.example/token-refresher, volumeMounts: [{name: token, mountPath: /token}]}
extraVolumes: [{name: token, emptyDir: {medium: Memory}}]
extraVolumeMounts: [{name: token, mountPath: /token, readOnly: true}]

secrets: [redis, shop, oidc]
config: |
  namespace: shop
  name: shop
  databases:
    - {name: shop, url: "file:/secrets/shop/database-url"}
  queues:
    - {name: orders}
  webhooks:
    - {name: orders, provider: hmac, secret: "file:/secrets/shop/webhook-secret", queue: orders, deduplicate: off}
  plugins:
    - {name: orders, queue: orders, max_queue_readers: 64, push: {url: "http://orders:9000/"}}

migration:
  ownerUrlSecrets:
    shop: {name: shop-owner, key: url}
ingress: {enabled: true, className: nginx, host: parley.example, paths: [/hooks, /console], tlsSecretName: parley-tls}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true}
dashboards: {enabled: true}
autoscaling: {enabled: true, prometheusUrl: "http://prometheus:9090"}

# Every key of a Parley config file, with its meaning and default.
#
#   parley apply -f shop.yaml --dry-run     shows what would change
#   parley serve -f shop.yaml               applies the file and runs its plugins
#
# Keys are optional unless marked as required. An unknown key is an error that names its line. Applying a file leaves entities
# that it does not mention unchanged; apply --prune deletes those that this file defined earlier and no longer lists.
#
# Names and strings are literal, with or without quotes: 1.10, 010, yes and null are not converted. The encoding is UTF-8, or
# UTF-16 with a byte order mark.
#
# Booleans are on or off, or true or false. Sizes are in bytes, KiB, MiB or GiB. Durations look like 500ms, 5s, 1m30s, 2h or 7d.
# Relative paths start at the file's folder.

# Namespaces on one Redis are isolated from each other. --namespace overrides this key. If PARLEY_NAMESPACE differs from it,
# apply and serve reject the file. Default: default.
namespace: shop

# Identifies the file among those of the namespace, so no two may share it. --prune needs it. Default: the file's path.
name: shop

# A file with a lower revision, or none, cannot alter what a higher revision has set. Raise it with each change, so that a host
# that starts with an old file reverts nothing. Default: none.
revision: 1

# Has no effect: every namespace has this release's storage format. Default: none.
storage_format: 4

# Settings of the host process. They are not stored in Redis.
host:
  # redis://[user][:password]@host:port/db, redis-cluster://host:port,host:port or redis-sentinel://host:port,host:port/master-name.
  # Write rediss for TLS. --redis overrides this key; PARLEY_REDIS must name the same server. Keep the password in PARLEY_REDIS
  # or in a file. Default: redis://127.0.0.1:6379.
  redis: "redis://127.0.0.1:6379"
  redis_password_file: ""            # File that contains only the Redis password. Default: the password in the URL.
  redis_ca: ""                       # PEM file with the CAs that sign the server's certificate. Default: the system's CAs.
  redis_cert: ""                     # Client certificate for mutual TLS. Default: none.
  redis_key: ""                      # Private key of the client certificate. Default: none.
  redis_server_name: ""              # Name expected in the server's certificate. Default: the host in the URL.
  redis_sentinel_user: ""            # User name for the Sentinels. Default: none.
  redis_sentinel_password_file: ""   # File that contains only the Sentinels' password. Default: none.
  # Listen address for /livez, /readyz, /version and /metrics: 127.0.0.1:9465, or :9465 for all interfaces. The host exits if the
  # port is in use. Default: none.
  http: ""
  api:
    listen: ""               # Listen address of the HTTP API and webhooks: 127.0.0.1:8080, or :8080 for all interfaces. Default: none (off).
    tls_cert: ""             # PEM file with the certificate chain; a renewed one is picked up within a minute. Default: none (plain HTTP).
    tls_key: ""              # PEM file with the certificate's private key. Default: none.
    max_body: 4MiB           # Size of a request body, except a plugin upload. At most 64MiB. Default: 4MiB.
    max_requests: 1024       # Concurrent requests, and as many webhook deliveries; further ones get 503. Default: 1024.
    max_streams: 10000       # Concurrent long polls, calls and event streams; further ones get 503. Default: 10000.
    idempotency_window: 24h  # How long an Idempotency-Key is remembered, 1s to 7d. Default: 24h.
  console:
    enabled: on        # Serve the web console on host.api.listen. Default: on.
    path: /            # URL path of the console, such as /parley behind a reverse proxy. The API stays at /v1 and /hooks. Default: /.
    trace_url: ""      # Link from traces to Jaeger or Tempo, such as http://localhost:16686/trace/{trace_id}. Default: none.
    allowed_hosts: []  # Host names, besides localhost, that a listener on loopback answers to, as behind a reverse proxy. Default: none.
    # Single sign-on with OpenID Connect, beside the login by token. Default: none.
    oidc:
      issuer: https://id.example.com   # Required. The provider's URL.
      client_id: parley                # Required. The console's id at the provider.
      client_secret: env:OIDC_SECRET   # As env:VARIABLE or file:PATH. Read at each login. Default: none (a public client).
      # Required. The console's public URL, followed by /login/callback.
      redirect_url: https://parley.example.com/login/callback
      ca: ""                  # PEM file with further CAs for the provider's certificate. Default: none.
      scopes: []              # Scopes to request besides openid. Default: email, profile, and groups if the provider lists it.
      groups_claim: groups    # The claim with the groups: a name, or a path such as realm_access.roles. Default: groups.
      session_lifetime: 12h   # Time until a person must log in again, at most 30d. Default: 12h.
      # Required. Who may log in. The matching rules add up.
      allow:
        - groups: [support]           # Members of any of these groups. Default: none.
          emails: [ada@example.com]   # Also these verified addresses; *@example.com is a domain. Default: none.
          role: operate               # Required. read, operate or manage.
          entities: ["orders*"]       # Limit them to these queues and topics, as for a token. Default: all.
  telemetry:
    otlp: ""         # OTLP endpoint for spans, such as http://localhost:4318. OTEL_EXPORTER_OTLP_ENDPOINT overrides it. Default: none.
    # link: a retry starts a new trace that links to the previous attempt. child: all attempts join the sender's trace. Default: link.
    attempts: link
    # compact: one span for an attempt. full: also its children guest and settle. Default: compact.
    spans: compact
    prometheus: ""   # Listen address for metrics alone: 127.0.0.1:9464, or :9464 for all interfaces. Default: none.
  drain: 30s         # Time that running handlers get to finish during a graceful shutdown. Default: 30s.
  lease: 10s         # Time that a host keeps its messages without a heartbeat. 1s to 5m is advised; less counts as 1s. Default: 10s.
  require_signature: off   # Run only plugins signed by one of trusted_keys (parley plugin sign), whatever their source. Default: off.
  trusted_keys: []         # PEM files with ed25519 or ECDSA P-256 public keys, reloaded on SIGHUP. Required by require_signature.
  cache: ""          # Folder for compiled plugins. Default: parley in the user's cache folder.
  cache_size: 8GiB   # Beyond this, the least recently used modules and machine code leave the cache. What runs stays. At least 1MiB. Default: 8GiB.
  trust_cache: off   # Use cache although other users could write to it, as for a volume that only hosts mount. Default: off.
  memory_budget: 2GiB   # Memory that the host stays within, by running fewer attempts at once. At least 64MiB. Default: the container's memory limit, or else 75% of the machine's memory.
  compile_memory: 4GiB  # Memory for compiling one module. A container's memory limit applies too. At least 64MiB. Default: 4GiB.
  compile_time: 10m     # CPU time for compiling one module. At least 1s. Default: 10m.
  log_storage: 8MiB     # Redis memory for each plugin's log, the output of its failed attempts, and its traces in the console. 0 keeps none; otherwise at least 256KiB. Default: 8MiB.
  outbound:
    ca: ""               # PEM file with CAs that plugins' HTTPS calls trust besides the system's. Default: none.
    proxy: ""            # URL of an HTTP or SOCKS5 proxy for all calls. HTTPS_PROXY is not read. Default: none.
    # The proxy refuses private addresses. Required to grant http:https://* with a proxy. Default: off.
    proxy_filters_addresses: off
    allow_networks: []   # Private ranges that a granted name may resolve to, such as 10.0.0.0/8. Default: none.
    deny_networks: []    # Ranges that plugins cannot call, except for smaller ones in allow_networks. Default: none.

# A message type names a kind of dialog message and how its body is validated. The type DEFAULT always exists.
message_types:
  - name: //shop/StockRequest      # Required. At most 128 characters.
    # none, empty, well_formed_xml, valid_xml, well_formed_json or json_schema. valid_xml needs a build with libxml2. Default: none.
    validation: well_formed_json
    schemas: []                    # Schema files. Required by valid_xml and json_schema, rejected otherwise.
  - name: //shop/StockReply

# A contract lists the message types of a dialog and which side may send each. The contract DEFAULT always exists: either side
# may send the type DEFAULT.
contracts:
  - name: //shop/Stock             # Required.
    # Maps each message type to its sender: initiator, target or any. At least one must be initiator or any.
    messages: {//shop/StockRequest: initiator, //shop/StockReply: target}

# Some defaults differ for a service queue: a queue that an entry of services is bound to.
queues:
  - name: inventory                # Required. At most 260 characters, without @ ? # * { }.
    # active, disabled, send_disabled or receive_disabled. Takes effect only when the value in the file changes, and never on a
    # queue that a poison message turned off. Default: left to operators.
    status: ""
    retention: off                 # Keep sent and received messages until their conversation ends. Default: off.
    archive: off                   # With retention, archive those messages when the conversation ends. Default: off.
    archive_retention: 0s          # How long Redis keeps an archived conversation, at least 1s. Default: 0s (forever, or with archive_database, until its copy).
    archive_database: ""           # One of databases. Hosts move the archive there instead of deleting it. See parley docs dialogs. Default: none.
    poison_message_handling:
      status: on                   # Turn the whole queue off after repeated rollbacks. Default: on for a service queue, else off.
      rollbacks: 5                 # Consecutive rollbacks that turn the queue off. Default: 5.
      scope: message               # message: count rollbacks per message. queue: count every rollback. Default: message.
    max_delivery_count: 10         # Failed deliveries after which a message is dead-lettered. At least 1. Default: 10.
    retry:
      initial: 0s                  # Backoff before the first retry. Default: 0s for a service queue, else 1s.
      max: 0s                      # Longest backoff. Default: 0s for a service queue, else 60s.
      multiplier: 2                # Factor by which the backoff grows with each retry. Default: 2.
      jitter: 0                    # Largest fraction of the backoff that is subtracted at random, 0 to 1. Default: 0.
    lock_duration: 60s             # Lock time of a message received outside a host, 1s to 5m. Default: 60s.
    max_message_size: 256KiB       # Limit on the body plus the sender's properties. If a webhook feeds the queue, it defaults to what the API takes. Default: 256KiB.
    max_state_size: 0              # Limit on the state of a session or conversation group; a commit that grows it further fails. Default: 0 (no limit).
    max_size: 0                    # Limit on all messages, dead letters included; a send that does not fit is rejected. Default: 0 (no limit).
    # What happens to a handler's send to a full queue. dead_letter: it becomes a transfer dead letter. wait: it waits in transmission,
    # and this queue is held back until there is room. See parley docs backpressure. Default: dead_letter.
    on_full_target: dead_letter
    default_message_time_to_live: 0s            # TTL of messages that set none. Default: 0s (never expire).
    dead_lettering_on_message_expiration: off   # Dead-letter expired messages instead of dropping them. Default: off.
    expire_whole_sessions: off     # When one message of a session expires, expire them all. Default: off.
    # What happens to a conversation or session when one of its messages is dead-lettered. continue: delivery goes on. park: delivery
    # stops until the dead letter is resubmitted or purged. end: the conversation ends with error 127.
    # Default: park, but not for a system message, a call, a workflow's dialog, or with forward_dead_letters_to.
    on_dead_letter: park
    auto_end: on                   # End this side of a conversation when the handler commits the other side's end message. Default: on.
    # auto: sends wait for the replicas that the master has. A number: each send and commit waits 1 s for so many, and a send without them
    # fails with UnknownWhetherStored. With 0, a planned failover can lose sends. Default: auto.
    durable: auto
    expected_duration: 0s          # For handlers that poll or run long: until then, neither a postponed message nor a running attempt is an incident. At least 15m. Default: 0s (not stated).
    priority_aging: 0s             # A waiting group gains one priority level per interval. Default: 0s (never).
    rate_limit:
      rate: ""                     # Deliveries across all hosts and receivers, such as 50/s, 100/m or 5/10s. Default: no limit.
      burst: 0                     # Deliveries that may start at once; with a rate, 1 to 1000000. Default: a tenth of a second's worth, at least 1.
    fairness:
      key: ""                      # Message property whose values, such as tenants, are served round robin. Default: none (off).
      max_concurrency: 0           # Units of work in flight per key. Default: 0 (no limit).
      rate: ""                     # Deliveries per key, such as 10/s. Default: no limit.
      burst: 0                     # As in rate_limit, per key. Default: a tenth of a second's worth, at least 1.
    compression: none              # zstd stores bodies compressed; handlers and receivers see the original. Default: none.
    dead_letter_retention: 0s      # Delete dead letters at this age, at least 1m, and emit an event with their count. Default: 0s (never).
    # Reject a send whose body is invalid for its message type. Dialog messages are always validated. Default: off.
    validate_messages: off
    requires_session: off          # Reject messages without a session id. Cannot be changed later. Default: off.
    requires_duplicate_detection: off   # Deduplication: drop a message whose id was sent before. Default: off.
    duplicate_detection_history_time_window: 10m   # How long an id is remembered, 20s to 168h. Default: 10m.
    forward_to: ""                 # Forward every message to this queue. Default: none.
    forward_dead_letters_to: ""    # Forward dead letters to this queue. Default: none.
  - name: hooks
  - name: notify
  - name: reports                  # No plugin: external programs receive from this queue.
    # Each message is a job, with a status, progress and a result; {} takes the defaults. It can be turned on or
    # off only while the queue is empty. Default: none.
    jobs:
      retention: 24h               # How long a finished job is kept if there is room, at least 1s. Default: 24h.
      max_finished: 100000         # Finished jobs that are kept; the oldest go first. Default: 100000.
      max_finished_bytes: 256MiB   # The most that their results, errors, output, journals and large inputs take. Inputs are dropped first, and such a job cannot be rerun. Default: 256MiB.
      max_wait: 1h                 # How long after its first start a debounced job may be put off. Default: 1h.
      keep_input: on               # Keep each job's input, type and properties, to show, search and rerun it. Default: on.
      # Hosts copy finished jobs to PostgreSQL, where they can still be found and rerun. See parley docs finding-jobs. Default: none.
      history:
        database: shop             # Required. One of databases; parley database migrate adds the tables.
        keep: 90d                  # How long a job stays there after its end, at least 1s. Default: 90d.

# A service is the address of one side of a dialog.
services:
  - name: //shop/Inventory         # Required.
    queue: inventory               # Required. The queue that receives the service's messages.
    contracts: [//shop/Stock]      # Contracts of the dialogs that may target this service.
  - {name: //shop/Operator, queue: hooks}

# Priority rules rank conversations. A conversation that matches no rule has level 5.
priorities:
  - name: stock first              # Required.
    contract: //shop/Stock         # Match this contract. Default: any.
    local_service: //shop/Inventory   # Match this service on the receiving side. Default: any.
    remote_service: //shop/Operator   # Match this service on the other side. Default: any.
    level: 8                       # Required. 1 (low) to 10 (high).

# A topic copies each message to every subscription whose rules match it.
topics:
  - name: github                   # Required. Same rules as a queue's name; a queue and a topic cannot share one.
    max_message_size: 256KiB       # As for a queue. Default: 256KiB.
    max_size: 0                    # Limit on what waits at the topic itself, such as delayed messages. Default: 0 (no limit).
    default_message_time_to_live: 0s   # The shortest TTL of message, topic and subscription applies. Default: 0s (never expire).
    durable: auto                  # As for a queue. Default: auto.
    requires_duplicate_detection: off   # As for a queue. Not allowed on a subscription. Default: off.
    duplicate_detection_history_time_window: 10m   # As for a queue. Default: 10m.
    validate_messages: off         # As for a queue. Not allowed on a subscription. Default: off.
    compression: none              # As for a queue. Applies to all subscriptions, and is not allowed on one. Default: none.
    filter_dialect: parley         # parley, or azure to evaluate filters as Azure Service Bus does. Default: parley.
    unrouted: others               # Subscription for messages that match no other. Default: none (they are only counted).
    # A subscription is a queue with a path such as github/Subscriptions/pushes. It also takes the keys of a queue, except
    # max_message_size.
    subscriptions:
      - name: pushes               # Required. At most 50 characters, without / \ or :.
        max_delivery_count: 5
        dead_lettering_on_filter_errors: on   # Dead-letter a message when a rule fails to evaluate; off skips it. Default: on.
        # A subscription gets one copy of a message that any rule matches, plus one for each matching rule with an action.
        # Without this key it gets every message; with an empty list, none.
        rules:
          - name: main             # Required. At most 50 characters.
            sql: "event = 'push' AND branch = 'main'"   # SQL filter. See parley docs filters.
            action: "SET urgent = TRUE"                 # Changes the properties of this copy only. Default: none.
            parameters: {}         # Values of the @names in sql and action, such as {end: 2030-01-01T00:00:00Z, limit: 5m}. Default: none.
          - name: releases
            # Correlation filter: every property must have the given value and type (5 is not "5").
            correlation: {event: release, sys.Label: public, draft: false}
      - name: others

# A plugin handles the messages of one queue, in WebAssembly or by a push.
plugins:
  - name: inventory                # Required.
    source: ./plugins/inventory    # A folder, a .wasm file or oci://HOST/REPOSITORY:TAG. Without it or push, the plugin waits for its first deploy. Default: none.
    queue: inventory               # Required. A queue, or QUEUE/$DeadLetterQueue for its dead letters. Each can have one plugin.
    max_queue_readers: 4           # Concurrent attempts across all hosts; 0 pauses the plugin. Default: 4.
    top: 100                       # Batch size: most messages of one group, or of one batch, in a unit of work. Default: 1.
    batch_wait: 50ms               # Joins plain messages into batches. The longest that one waits for others. Default: no batches.
    instances: pooled              # pooled: reuse an instance while its attempts commit. warm: also after an error, so that its libraries do not start again. per_attempt: never reuse. Default: pooled.
    max_invocations: 100000        # Replace an instance after this many attempts. Default: never.
    limits:
      memory: 64MiB                # Memory of an instance. If unset, a host.memory_budget below 1GiB lowers it. Default: 512MiB.
      time: 30s                    # Timeout of an attempt. Default: 5m.
      fuel: 1000000000             # Work units per attempt; an input costs the same on every machine. Default: no limit.
      output: 64KiB                # Amount kept of each of stdout, stderr and the log. Default: 64KiB.
      reply: 256KiB                # Size of a WASI command's stdout, which becomes its reply. Default: 256KiB.
      effects: 1000                # Sends, dialog begins and ends, and state writes per attempt. Default: 1000.
      effect_bytes: 4MiB           # Total size of those effects. Default: 4MiB.
      host_calls: 100000           # Host function calls per attempt. Default: 10000000.
      http_calls: 100              # HTTP calls per attempt. Default: 100.
      http_open: 16                # HTTP calls open at once. Default: 16.
      http_request: 1MiB           # Size of a request. Default: no limit.
      http_response: 4MiB          # Size of a response body after decompression. If unset, a stream may have any length. Default: 64MiB.
      http_time: 10s               # Timeout of a call; at most limits.time. If unset, it grows with each try, and a handler's call goes on while it makes progress. Default: 10s.
      tmp_bytes: 64MiB             # Size of the files that an attempt writes, which are in memory. If unset, a host.memory_budget below 1GiB lowers it. Default: 256MiB.
      tmp_files: 10000             # Files and folders that an attempt creates. Default: 10000.
    service_name: inventory        # The service.name of its spans and log records. Default: the host's.
    trace_paths: off               # Record the URL path of its HTTP calls in traces. A path may hold a secret. Default: off.
    args: [--verbose]              # Command-line arguments, after the program name. Default: none.
    env: {REGION: north}           # Environment variables. The plugin gets none of the host's. Default: none.
    config: {currency: SEK}        # String keys and values that the plugin can read. Default: none.
    # Extra permissions: http:https://HOST, http:https://*, database:NAME, signal:QUEUE, queue_peek, conversation_end, queue_enable. Listing any of state, clock, random,
    # queue:NAME, topic:NAME or service:NAME makes this an allowlist that denies everything else. See parley docs manifest. Default: none.
    capabilities: []
    secrets: {}                    # Source of each secret: {API_KEY: env:VARIABLE} or file:PATH. Each is a variable of the plugin too. Default: none.
    # postpone: a failure after an unreachable or overloaded destination does not count. fail: it counts like any other. Default: postpone.
    on_unavailable: postpone
    max_postponement: 24h          # Time after its first postponement until a message is dead-lettered. Default: 24h.
    max_unanswered: 5              # Attempts with a call that got no response until a message is dead-lettered. Default: no limit.
    unavailable_statuses: []       # HTTP statuses that postpone besides 408, 429, 502 to 504, 520 to 526 and 530, such as 529. Default: none.
  - name: notify
    queue: notify
    secrets: {TOKEN: env:NOTIFY_TOKEN, SIGNING_KEY: env:NOTIFY_SIGNING_KEY}
    # POST each message to a URL instead of running a module. A 2xx response commits. Default: none.
    push:
      url: https://hooks.example.com/orders         # Required, unless url_property is set. ${NAME} in its path or query is replaced with that secret.
      url_property: ""                              # Message property with the URL, in place of url. Needs an http: capability. Default: none.
      headers: {Authorization: "Bearer ${TOKEN}"}   # Extra headers. ${NAME} is replaced with that secret. Default: none.
      signing_secrets: [SIGNING_KEY]                # Names of secrets that sign requests by Standard Webhooks. Default: none.

# The first deploy to a name that matches a template creates a plugin, and a queue of that name. See parley docs templates.
plugin_templates:
  - name: "tenant-*"               # Required. A prefix followed by *. Any other key of a plugin may follow, but source and push.
    capabilities: ["queue:reports"] # Besides its own queue and state, the clock and random numbers. Default: none.
    may_reach_plugins: off         # Accept a grant that leads to another plugin's queue through a forward, a topic or a service. Default: off.
    limits: {time: 10s}            # Defaults that differ from a plugin's: time 30s, memory 128MiB.
    max_plugins: 5000              # Default: 1000.
    module_bytes: 32MiB            # Of all stored versions of one plugin, before compression; the oldest give way. Default: 32MiB.
    # The settings of each plugin's queue. Defaults that differ from a queue's: max_size 8MiB, max_state_size 1MiB, on_full_target wait,
    # and with jobs, max_finished_bytes 8MiB.
    queue: {max_delivery_count: 5}
    secret_key: env:TENANT_KEY     # At least 32 random characters that encrypt the plugins' own secrets. Default: none, and they can have none.
    previous_secret_key: env:OLD_TENANT_KEY # The key before that one, during a rotation. Default: none.
    # What parley plugin set --plan chooses from. A plan overrides limits, max_queue_readers, module_bytes and queue, key by key. Default: none.
    plans: {pro: {limits: {time: 60s}, max_queue_readers: 16, queue: {max_size: 64MiB}}}
    # Each plugin has these at POST /hooks/PLUGIN/NAME. An entry has the keys of a webhook without queue, and these two differ.
    webhooks:
      - name: github
        provider: github
        secret: GITHUB_HOOK        # Required. The name of the plugin's own secret. Setting that turns its webhook on.
        previous_secret: OLD_HOOK  # The name of another, which is also accepted. Default: none.

# A PostgreSQL database. A plugin with the capability database:NAME commits its SQL and its messages together. See parley docs postgres.
databases:
  - name: shop                     # Required. Letters, digits and . _ -.
    url: env:SHOP_DB               # Required. Where its postgres:// URL is: env:VARIABLE or file:PATH. Each new connection reads the file again.
    outbox: on                     # Send the rows that applications insert into parley.outbox. Default: off.
    outbox_queues: [hooks, "mail*"]  # The queues and topics that those rows may go to; * ends a prefix. Default: all.
    max_connections: 20            # Of one host, 4 to 10000. Its plugins share all but three. Default: 20.
    horizon: 1m                    # How many of its last writes Redis may lose, and PostgreSQL of the job history and dialog archive; at least twice host.lease. Default: the longer of 1m and twice host.lease.
    inbox_retention: 7d            # How long a handled message is recognized; at least twice the horizon. Default: 7d.

# An incoming webhook is served at POST /hooks/NAME on host.api.listen. A delivery with a valid signature becomes a message.
webhooks:
  - name: gh                       # Required. Letters, digits and . _ -.
    provider: github               # Required. github, stripe, standard-webhooks (also for Svix) or hmac.
    secret: env:GH_SECRET          # Required. The signing secret, as env:VARIABLE or file:PATH. Reloaded on SIGHUP.
    previous_secret: env:GH_OLD    # Also accepted, while you rotate the secret. Default: none.
    queue: hooks                   # Required. A queue or topic.
    # Drop repeats for 72 hours by the delivery's id, by a hash of its body, or not at all: id, body or off. Default: id, if there is one.
    deduplicate: id
    # Request headers to store as properties, under the names as written here. One can be the fairness key. Default: none.
    keep_headers: [X-GitHub-Hook-ID]
    status: 201                    # HTTP status of a stored or repeated delivery: 200, 201, 202 or 204. Default: 201.
    type: ""                       # The type of its messages, as for byType. Default: DEFAULT.
    type_from_event: on            # In place of type: each delivery's event is its type. Default: off.
  - name: payments
    provider: stripe
    secret: file:stripe.secret
    queue: reports
    events: [payment_intent.succeeded]   # Take only these events; others get 200 and are not stored. A signal needs it; ["*"] takes all. Default: all.
    # Each delivery is a signal to a job of the queue, with the body as its value. Repeats without an id are dropped by body. Default: none.
    signal:
      name: paid                   # Required. The signal's name.
      job: data.object.metadata.order # Required. Where the JSON body has the job's id: keys and array indexes, joined by dots.
      wait: 1h                     # How long it waits for a job that does not exist yet, 1s to 7d. Default: 1h.
    tolerance: 5m                  # For stripe and standard-webhooks: how far the signed timestamp may be from now. Default: 5m.
  - name: shop
    provider: hmac
    secret: env:SHOP_SECRET
    queue: hooks
    signature_header: X-Signature  # For hmac: header with the HMAC of the body, in hex or base64. Default: X-Signature.
    algorithm: sha256              # For hmac: sha256, sha512 or sha1. Default: sha256.
    id_header: X-Delivery          # For hmac: header with the delivery's id. Default: none.
    event_header: X-Event          # For hmac: header that becomes the property event. Default: none.
    event_field: ""                # For hmac, in place of event_header: where the JSON body has the event, such as type. Default: none.

# An event notification sends an event to a service as an ordinary message, for a plugin or your own program to handle.
event_notifications:
    # Required. queue_disabled: a poison message turned the queue off. dead_letters: a message was dead-lettered, the first with its
    # reason in ten minutes. queue_activation: a queue without a plugin has messages and no receiver; sent once, then again after 5s
    # if receivers cannot keep up, or after 1m if none came.
  - event: queue_disabled
    queue: inventory               # Required. The queue to watch.
    to: //shop/Operator            # Required. The service that receives the event.
  - {event: queue_activation, queue: reports, to: //shop/Operator}

# A schedule sends a message to a queue or service at set times. parley apply --dry-run prints the next five runs.
schedules:
  - name: nightly                  # Required.
    # Required. Five crontab fields, six with seconds first, a descriptor such as @daily, or @every 90s.
    # If neither day of month nor weekday begins with *, a day that matches either one runs.
    cron: "0 2 * * *"
    time_zone: Europe/Stockholm    # IANA time zone of cron. Default: UTC.
    to: //shop/Inventory           # The service that receives the message. Required, unless queue is set.
    type: //shop/StockRequest      # Message type. Default: DEFAULT.
    queue: ""                      # A queue or topic that receives a plain message, in place of to. Default: none.
    body: ""                       # Body of the message, at most 16KiB. Quote JSON: '{"report": "daily"}'. Default: empty.
    overlap: allow                 # allow, or skip to send no run while the last is unfinished, which needs a queue. Default: allow.

# Overrides by environment, which --env or PARLEY_ENV selects. Each can have any other key of this file. Lists of named entries merge
# by name, event notifications by event and queue, and mappings by key. Other values are replaced. See parley docs configuration.
environments:
  staging:
    namespace: shop-staging

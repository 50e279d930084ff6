// Package redisbroker is the store, on Redis Streams.
//
// A program needs only [DisableClientLog]; the other names are for Parley's own packages, and may change.
//
// There is one implementation: Lua scripts, one for each atomic transition (folder internal/scripts, each with a contract in its
// header), and typed Go wrappers around them. The same scripts run on Redis 7, Valkey, a Cluster, and on the embedded in-process
// server that OpenEmbedded starts. docs/internals/redis.md lists every key.
//
// All keys of a queue share the hash tag {namespace/queue}, so every transition inside a queue is one script on one slot.
// Outside a Cluster, a commit also writes straight into other queues; between slots, and whenever the target rejects them,
// messages go through the transmission queue.
package redisbroker

// Package server manages access to a Redis, Valkey or Cluster: its URL, connections, version, ACL permissions and settings,
// which node has a key, and what a failed call means. It may use go-redis, package record for key names, and lower layers. It
// is used by package conn, and by redisbroker to inspect a server that Open would reject.
package server

// Package server owns what a Redis, a Valkey or a Cluster is: its URL, its connections, its version, rights and settings, where
// a key is, and what a failed call means. It may use package record for the names of keys, and go-redis and lower layers. It is
// used by package conn; redisbroker for a look at a server that may be refused.
package server

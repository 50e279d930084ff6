// Package access stores the hashes of bearer tokens. It may use package conn and lower layers. It is used by redisbroker.
package access

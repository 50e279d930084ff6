// Package access stores the hashes of bearer tokens. It may use package conn and what is below. It is used by redisbroker.
package access

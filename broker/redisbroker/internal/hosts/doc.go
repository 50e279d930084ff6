// Package hosts owns what hosts report of themselves. It may use package conn and lower layers. It is used by redisbroker.
package hosts

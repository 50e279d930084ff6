// Package hosts stores the hosts' heartbeats and status reports. It may use package conn and lower layers. It is used by redisbroker.
package hosts

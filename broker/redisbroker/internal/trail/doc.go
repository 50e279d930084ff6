// Package trail owns what is kept for a while of what happened to messages. It may use package catalog and lower layers. It is used by redisbroker.
package trail

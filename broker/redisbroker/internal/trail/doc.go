// Package trail stores the recent history of messages, for parley trace. It may use package catalog and lower layers. It is used by redisbroker.
package trail

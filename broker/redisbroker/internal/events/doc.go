// Package events reads the events of all queues as one sequence. It may use packages wake and catalog and lower layers. It is
// used by redisbroker.
package events

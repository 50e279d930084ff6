// Package reclaim evicts finished jobs when Redis needs their memory: oldest first, across the queues of a node. Hosts do so before
// Redis is full, and any client does when Redis rejects its call. It may use packages catalog and conn and lower layers.
package reclaim

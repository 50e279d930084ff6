// Package reclaim evicts finished jobs when Redis needs their memory: oldest first, across those queues of a node that have many. Hosts do so before
// Redis is full, and any client does when Redis rejects its call. It may use packages catalog and conn and lower layers.
package reclaim

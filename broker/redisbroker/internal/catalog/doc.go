// Package catalog caches a namespace's definitions in the client: queues, services, types, contracts, endpoints. The cache is
// an immutable value that a refresh replaces. It may use package conn and lower layers. Every higher layer uses it, and none
// reads the directory directly.
package catalog

// Package wake manages a client's single pub/sub subscription, which carries wake-ups, due times and event notifications. It may
// use package conn and lower layers. It is used by everything that waits: receivers, hosts, event followers and maintenance.
package wake

// Package wake owns the one subscription of a client, with wake-ups, hints of what is due and news. It may use package conn
// and lower layers. It is used by whoever waits for something: receivers, hosts, followers of events, maintenance.
package wake

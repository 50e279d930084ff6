// Package timeseries keeps the traffic history behind the console's charts. It may use packages catalog and hosts and lower layers. It is used by
// redisbroker.
//
// Once per interval, one client claims the sample, reads the cumulative counters of all queues and hosts, subtracts the previous sample and adds
// the difference to the current point of each resolution. The previous sample is in Redis, so any client can take the next one. Every key expires.
package timeseries

// Package define owns changes of definitions: a plan, one write of the directory, then each queue. Also the status of queues,
// and what a client restores after a loss. It may use packages deadletter, dialog and inspect and lower layers. It is used by
// redisbroker, transmit and maintain.
package define

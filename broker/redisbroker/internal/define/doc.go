// Package define changes definitions: it plans, writes the directory once, then updates each queue. It also sets the status of
// queues and restores definitions after a data loss. It may use packages deadletter, dialog and inspect and lower layers. It is
// used by redisbroker, transmit and maintain.
package define

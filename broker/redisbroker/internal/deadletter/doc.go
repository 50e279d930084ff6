// Package deadletter owns what people do with dead letters, resubmit and purge, and with single messages that wait. It may use package inspect and lower layers.
// It is used by redisbroker and define.
package deadletter

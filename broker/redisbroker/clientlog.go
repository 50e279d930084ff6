package redisbroker

import "github.com/redis/go-redis/v9/logging"

// DisableClientLog stops go-redis from writing to standard error. Every failure that it logs for a Broker is also returned as an error.
//
// go-redis has one logger for the whole process, so only a main package should call this. Nothing in Parley's libraries does.
func DisableClientLog() { logging.Disable() }

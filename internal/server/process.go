package server

import (
	"parley/broker/redisbroker"
	"parley/host/guest"
)

// ConfigureProcess makes the process-wide settings of the parley command: it reserves a processor for network I/O and silences go-redis's own log.
// Only a main package should call it, and a Server works without it.
func ConfigureProcess() {
	guest.ReserveProcessor()
	redisbroker.DisableClientLog()
}

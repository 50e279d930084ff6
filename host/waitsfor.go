package host

import "parley/internal/diagnose/bottleneck"

// waitsFor returns the resource of this host that keeps the plugin from running more attempts, or "".
func waitsFor(database Database, r Runner, i *MonitorInfo) string {
	switch {
	case database != nil && database.RefusedConnections():
		return bottleneck.ConnectionsRefused
	case i.Running == 0:
		return ""
	case i.WaitsForMemory:
		return bottleneck.Memory
	case database != nil && database.WaitingForConnection():
		return bottleneck.Connections
	}
	fit := maxAttempts(r)
	affordable := max(fit-fit%maxReadersPerQueue, 1) // each reader gets an equal part
	if fit > 0 && affordable < i.MaxReaders && i.Running >= affordable {
		return bottleneck.MemoryIsFull
	}
	return ""
}

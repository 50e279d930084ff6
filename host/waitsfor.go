package host

import "parley/internal/diagnose/bottleneck"

// waitsFor returns the resource of this host that keeps the plugin from running more attempts, or "".
func waitsFor(database Database, p *plugin, running, maxReaders int) string {
	if database != nil && database.RefusedConnections() {
		return bottleneck.ConnectionsRefused
	}
	if running == 0 {
		return ""
	}
	if inspect(p.runner).WaitsForMemory {
		return bottleneck.Memory
	}
	if database != nil && database.WaitingForConnection() {
		return bottleneck.Connections
	}
	fit := maxAttempts(p.runner)
	affordable := max(fit-fit%maxReadersPerQueue, 1) // each reader gets an equal part
	if fit > 0 && affordable < maxReaders && running >= affordable {
		return bottleneck.MemoryIsFull
	}
	return ""
}

package host

import "parley/internal/bottleneck"

// waitsFor returns the resource of this host that keeps the plugin from running more attempts, or "".
func (m *monitor) waitsFor(p *plugin, running, maxReaders int) string {
	if running == 0 {
		return ""
	}
	if db, ok := m.database.(interface{ WaitingForConnection() bool }); ok && db.WaitingForConnection() {
		return bottleneck.Connections
	}
	bounded, ok := p.runner.(Bounded)
	if !ok {
		return ""
	}
	fit := bounded.MaxAttempts()
	affordable := max(fit-fit%maxReadersPerQueue, 1) // each reader gets an equal part
	if fit > 0 && affordable < maxReaders && running >= affordable {
		return bottleneck.Memory
	}
	return ""
}

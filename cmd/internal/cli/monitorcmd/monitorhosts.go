package monitorcmd

import (
	"fmt"
	"time"

	"parley/api"
	"parley/internal/model"
	"parley/internal/runner/native"
)

// perHost shows every monitor of every host.
func (m *Monitor) perHost(now time.Time, hosts []api.Host) error {
	p := m.out.Rows(m.cmd, "HOST", "QUEUE", "PLUGIN", "VERSION", "STATE", "MAX", "READERS", "RUNNING", "STARTED", "LIMITED", "ERRORS", "LOST",
		"ATTEMPTS", "COMMITTED", "ROLLED BACK", "DEAD", "LAST ACTIVATED", "LAST EMPTY", "LAST ERROR")
	for _, h := range hosts {
		for _, r := range h.Monitors {
			p.Row(struct {
				Time api.Time `json:"time"`
				api.HostMonitor
			}{api.Time(now), r}, h.Name, r.Name, r.Plugin, versionText(&r), r.StateText(), r.MaxQueueReaders, r.Readers, r.Running, r.ReadersStarted, r.LimitReached,
				r.Errors, r.Lost, r.Attempts, r.Committed, r.RolledBack, r.DeadLettered, r.LastActivated.Time(), r.LastEmpty.Time(), r.LastError)
		}
	}
	return p.End("no host publishes a queue monitor in namespace " + m.client.Opt.Namespace)
}

// versionText is the running version, with the one on trial or the one that the host rejects.
func versionText(m *api.HostMonitor) string {
	version := model.ShortDigest(m.SHA256)
	if m.SHA256 == native.Digest {
		version = "native"
	}
	switch {
	case m.Refused != "":
		return version + " (" + model.ShortDigest(m.Refused) + " cannot run)"
	case m.OnTrial == "":
		return version
	case m.CanaryUnits+m.KeptUnits == 0:
		return version + " (on trial: " + model.ShortDigest(m.OnTrial) + ")"
	}
	return fmt.Sprintf("%s failed %s (canary %s: %s)", version, model.Failures(m.KeptUnits, m.KeptFailed), model.ShortDigest(m.OnTrial), model.Failures(m.CanaryUnits, m.CanaryFailed))
}

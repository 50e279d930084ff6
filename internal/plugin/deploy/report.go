package deploy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
)

// report adds versions, capabilities and start failures to a monitor of the heartbeat.
func (mgr *Manager) report(m *model.MonitorReport) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	v := mgr.queues[m.Queue]
	if v == nil { // a reload has just removed it
		return
	}
	s := &v.status
	if s.Rejected != "" {
		m.Refused, m.Refusal = s.Rejected, s.Reason
	}
	switch {
	case v.pinned == nil:
		return
	case v.runner != nil:
		m.MemoryLimit, m.Capabilities = v.runner.Info().Limits.Memory, capabilityLines(v.runner.Capabilities())
	case s.Wants == "":
		m.Digest, m.Recess = "", "it has no source, and waits for its first deploy"
	case s.Wants == v.source.Digest && m.Digest == s.Wants && s.Rejected == "":
		m.MemoryLimit, m.Capabilities = v.sourceInfo.Limits.Memory, v.sourceCapabilities
	default:
		m.Digest = ""
	}
	if v.onDemand != nil { // loading and unloading are no reason for an incident
		m.Stamp, m.Paused = v.onDemand.stamp, s.State == life.Failed
	}
	m.Unlisted, m.Compiling = v.unlisted, v.compiling.Load() > 0
	if v.trial != nil {
		v.trial.report(m)
	}
	if s.State == life.Failed {
		m.Recess, m.LastError, m.RecessEnds = s.Reason, s.Reason, s.RetryAt
	}
}

// Monitors returns the host's monitors with start failures added. To the host such a plugin is only paused.
func (mgr *Manager) Monitors() []host.MonitorInfo {
	all := mgr.host.Monitors()
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for i := range all {
		m, v := &all[i], cmp.Or(mgr.queues[all[i].Queue], &pluginState{}) // it may just have been removed
		m.OnTrial = v.status.OnTrial
		if v.status.State == life.Failed {
			m.Fault, m.LastError, m.RetryAt = v.status.Reason, v.status.Reason, v.status.RetryAt
		}
	}
	return all
}

func capabilityLines(all []guest.Capability) string {
	lines := make([]string, len(all))
	for i, c := range all {
		lines[i] = string(c)
	}
	return strings.Join(lines, "\n")
}

// reportFailure logs why a version does not run. A rejection is an event too.
func (mgr *Manager) reportFailure(ctx context.Context, v *pluginState, digest string, s life.Status) {
	why := slog.String("error", s.Reason)
	switch {
	case s.Running == "":
		mgr.Log.Error("a plugin failed to start; retrying, and its messages wait without counting attempts", v.logAttrs(digest, why)...)
	case s.Rejected != "":
		mgr.Log.Error("a deployed version cannot run here; keeping the previous one", v.logAttrs(digest, slog.String("kept", s.Running), why)...)
	case !errors.Is(v.load.result.err, broker.ErrDeployedMeanwhile): // a notification of that follows
		mgr.Log.Warn("failed to fetch deployments; retrying", slog.String("plugin", v.name), why)
	}
	if s.Rejected == "" {
		return
	}
	if err := mgr.store.TellUndeployed(ctx, v.name, digest, s.Running, s.Reason); err != nil && ctx.Err() == nil {
		mgr.Log.Warn("failed to record the event", slog.Any("error", err))
	}
}

var errUnmanaged = errors.New("on this host the plugin is a native handler, a push plugin or a development build, which a deployment cannot replace")

// rejectUnmanaged answers a deployment for a runner that is not a module of the config file. Otherwise the deploy command would wait in vain.
func (mgr *Manager) rejectUnmanaged(ctx context.Context, v *pluginState, d *model.Deployment) {
	digest := cmp.Or(d.OnTrial(), d.Digest)
	if digest == v.status.Rejected {
		return
	}
	mgr.mu.Lock()
	v.status.Rejected, v.status.Reason = digest, errUnmanaged.Error()
	mgr.mu.Unlock()
	mgr.host.RequestHeartbeat()
	if digest != "" {
		mgr.reportFailure(ctx, v, digest, v.status)
	}
}

// errorText is an error's message without the broker's code.
func errorText(err error) string {
	if e, ok := errors.AsType[*broker.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

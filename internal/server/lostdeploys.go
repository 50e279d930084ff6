package server

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	reportedLosses = 20
	lossRetryPause = 2 * time.Second
)

// deployMemory notices deploys that Redis has lost. A host does not repeat them: it may have missed a later one, and it cannot restore values.
type deployMemory struct {
	mu      sync.Mutex
	changed map[string]bool // plugins; "" stands for all
	ready   chan struct{}   // capacity 1

	// Owned by watchDeploys.
	seen map[string]seenDeploy
	lost map[string]hostsettings.LostDeploy
}

// seenDeploy has only a revision of 1 for a template's plugin that has not changed since the host started.
type seenDeploy struct {
	revision int64
	digest   string
	started  string // the digest that a rejected deploy leaves running
	trial    string // the digest on trial
	values   string // the stamp of its own values, if it has any
}

func newDeployMemory() *deployMemory {
	return &deployMemory{changed: map[string]bool{"": true}, ready: make(chan struct{}, 1), seen: map[string]seenDeploy{}, lost: map[string]hostsettings.LostDeploy{}}
}

// noteChange never blocks.
func (m *deployMemory) noteChange(plugin string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changed[plugin] = true
	sleep.Wake(m.ready)
}

// see compares a plugin's deployment with the last one. A loss ends when somebody has changed what was lost.
func (m *deployMemory) see(d *model.Deployment, isDeleted bool) {
	was, now, lost := m.seen[d.Plugin], seenDeploy{revision: d.Revision, digest: d.Digest, started: d.Digest, trial: d.OnTrial()}, m.lost[d.Plugin]
	if stable, _ := d.Version(d.Digest); stable.Unstarted {
		now.started = stable.Before
	}
	if d.Own != nil && len(d.Own.Config)+len(d.Own.Secrets) > 0 {
		now.values = d.Own.Stamp
	}
	isBack, isUnknown := now.revision < was.revision, was == seenDeploy{revision: 1}
	if isBack && now.digest != was.digest || now.started != was.started || isUnknown {
		lost.HasVersion, lost.Digest = isBack, was.digest
	}
	if now.trial != was.trial {
		lost.HasRollback = isBack && now.trial != ""
	}
	if now.values != was.values {
		lost.HasValues = isBack
	}
	lost.Plugin = d.Plugin
	m.seen[d.Plugin], m.lost[d.Plugin] = now, lost
	if isDeleted {
		delete(m.seen, d.Plugin)
	}
	if isDeleted || !lost.HasVersion && !lost.HasValues && !lost.HasRollback {
		delete(m.lost, d.Plugin)
	}
}

// watchDeploys keeps the lost deploys in the host's settings up to date until ctx ends.
func (s *Server) watchDeploys(ctx context.Context) {
	m := s.deploys
	for ctx.Err() == nil {
		m.mu.Lock()
		changed := m.changed
		m.changed = map[string]bool{}
		m.mu.Unlock()
		before := maps.Clone(m.lost)
		if err := s.readDeploys(ctx, changed); err != nil { // the heartbeat warns of an outage
			time.AfterFunc(lossRetryPause, func() { m.noteChange("") })
		}
		if !maps.Equal(before, m.lost) {
			s.publishLostDeploys(ctx, len(m.lost) > len(before))
		}
		select {
		case <-m.ready:
		case <-ctx.Done():
		}
	}
}

func (s *Server) readDeploys(ctx context.Context, changed map[string]bool) error {
	m, created := s.deploys, s.broker.TemplatePlugins()
	isOfFile := func(name string) bool {
		return slices.ContainsFunc(s.runningFile.Load().Plugins, func(p config.Plugin) bool { return p.Name == name })
	}
	if changed[""] {
		ofFiles, err := s.broker.Deployments(ctx)
		if err != nil {
			return err
		}
		for i := range ofFiles {
			m.see(&ofFiles[i], !isOfFile(ofFiles[i].Plugin))
		}
		names, err := created.Names(ctx)
		if err != nil {
			return err
		}
		for name, seen := range m.seen {
			isRead := slices.ContainsFunc(ofFiles, func(d model.Deployment) bool { return d.Plugin == name })
			changed[name] = changed[name] || !isRead && (seen.digest != "" || !created.Has(name))
		}
		for _, name := range names {
			if _, isKnown := m.seen[name]; !isKnown {
				m.seen[name] = seenDeploy{revision: 1}
			}
		}
	}
	for name, isChanged := range changed {
		if name == "" || !isChanged {
			continue
		}
		d, err := s.broker.Deployment(ctx, name)
		if err == nil && d.Revision == 0 {
			err = created.Refresh(ctx)
		}
		if err != nil {
			return err
		}
		isServed := isOfFile(name) || s.templates.Load().For(name) != nil && !(d.Revision == 0 && created.WasDeleted(name))
		m.see(&d, !isServed)
	}
	return nil
}

func (s *Server) publishLostDeploys(ctx context.Context, hasGrown bool) {
	names := slices.Sorted(maps.Keys(s.deploys.lost))
	if hasGrown {
		s.log.Error("Redis has lost deploys, rollbacks or values of plugins; repeat them", slog.Any("plugins", newNameList(names)))
	}
	losses := hostsettings.LostDeploys{Count: len(names)}
	for _, name := range names[:min(len(names), reportedLosses)] {
		losses.First = append(losses.First, s.deploys.lost[name])
	}
	s.updateSettings(ctx, func(r *hostsettings.Report) { r.LostDeploys = losses })
}

package server

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model/cronspec"
)

const (
	settingsInterval = 15 * time.Second // Redis may have lost them; no less than the TTL of a heartbeat, for notePeers
	settingsTTL      = time.Hour        // outlasts a drain; they count only while the host is live
)

// publishedSettings is what operators see of the host's config file.
type publishedSettings struct {
	mu     sync.Mutex // also held while report is sent, so that a renewal cannot overwrite a reload's
	report hostsettings.Report

	definitions string // the digest of those that the host has applied last

	heardInRollCall func() []string // the hosts that run beside this one
}

// checkEnvironment keeps a host from applying its file to the namespace of another environment, and from taking its messages.
func (s *Server) checkEnvironment(ctx context.Context) error {
	environment := hostsettings.EnvironmentOf(s.opt.Config)
	if environment == "" {
		return nil
	}
	stored, err := s.broker.HostSettings(ctx)
	if err != nil {
		return err
	}
	where := cmp.Or(s.opt.Description, "namespace "+s.broker.Namespace())
	return hostsettings.TargetOf(hostsettings.Decode(stored), "").Check(environment, where)
}

// publishSettings announces that the host now runs f.
func (s *Server) publishSettings(ctx context.Context, f *config.File) {
	s.runningFile.Store(f)
	s.place(f)
	report := hostsettings.Of(f)
	report.Redis, report.Templates = hostsettings.RedisID(s.opt.Redis.URL), s.describeTemplates()
	report.ZoneRules = cronspec.Rules()
	// That of the start, so that hosts which reload a file with new environments can be restarted into one of them, one by one.
	report.Environment = hostsettings.EnvironmentOf(s.opt.Config)
	s.updateSettings(ctx, func(current *hostsettings.Report) {
		report.Started, report.Peers = cmp.Or(current.Started, time.Now()), current.Peers
		report.LostDeploys, report.AwaitRoom = current.LostDeploys, current.AwaitRoom
		report.Definitions = s.settings.definitions
		*current = report
	})
}

// updateSettings changes the report under its lock, and sends it.
func (s *Server) updateSettings(ctx context.Context, change func(*hostsettings.Report)) {
	s.settings.mu.Lock()
	change(&s.settings.report)
	s.settings.mu.Unlock()
	s.sendSettings(ctx)
}

func (s *Server) sendSettings(ctx context.Context) {
	if s.opt.NoHeartbeat {
		return
	}
	s.settings.mu.Lock()
	defer s.settings.mu.Unlock()
	s.settings.report.ExportFails = s.telemetry.ExportFails()
	text, _ := json.Marshal(s.settings.report) // strings always encode
	if err := s.broker.PublishHostSettings(ctx, s.opt.Name, string(text), settingsTTL); err != nil {
		s.log.Debug("failed to publish the host's settings", slog.Any("error", err)) // the heartbeat warns of an outage
	}
}

func (s *Server) renewSettings(ctx context.Context) {
	tick := time.Tick(settingsInterval)
	for isFirst := true; awaitTick(ctx, tick); isFirst = false {
		if isFirst {
			s.notePeers(ctx)
		}
		s.sendSettings(ctx)
	}
}

// notePeers runs when the hosts that had died before this one started are no longer listed. The list adds those that missed the roll call.
func (s *Server) notePeers(ctx context.Context) {
	if s.opt.NoHeartbeat {
		return
	}
	live, _ := s.broker.HostSettings(ctx) // those that have answered remain
	delete(live, s.opt.Name)
	peers := slices.AppendSeq(s.settings.heardInRollCall(), maps.Keys(live))
	slices.Sort(peers)
	s.settings.mu.Lock()
	defer s.settings.mu.Unlock()
	s.settings.report.Peers = slices.Compact(peers)
}

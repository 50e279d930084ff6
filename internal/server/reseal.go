package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/plugin/templates"
	"parley/internal/text/english"
)

// secretsInterval is the time between two checks while all is well and no key is being rotated. A check reads every plugin's deployment.
const secretsInterval = 5 * time.Minute

// keyStatus is a log line about the keys of one template. The zero value means that there is nothing to say.
type keyStatus struct {
	level           slog.Level
	message, detail string
}

// tendSecrets checks and reseals the stored secrets until ctx ends. It logs a template's status when that changes, and after a reload.
func (s *Server) tendSecrets(ctx context.Context) {
	var logged map[*templates.Template]keyStatus
	for {
		wait := secretsInterval
		statuses, err := s.keyStatuses(ctx, *s.templates.Load())
		if err != nil || len(statuses) > 0 {
			wait = settingsInterval
		}
		if err != nil && ctx.Err() == nil {
			s.log.Warn("failed to check the stored secrets of templates' plugins; retrying", slog.Any("error", err))
		}
		for t, status := range statuses {
			if status != logged[t] && ctx.Err() == nil {
				s.log.Log(ctx, status.level, status.message, slog.String("template", t.Entry().Name), slog.String("detail", status.detail))
			}
		}
		logged = statuses
		select {
		case <-time.After(wait):
		case <-s.resealNow:
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) keyStatuses(ctx context.Context, set templates.Set) (map[*templates.Template]keyStatus, error) {
	if len(set) == 0 {
		return nil, nil
	}
	// Hosts come first: once all have the new key, no secret that is set later has the old one.
	stored, err := s.broker.HostSettings(ctx)
	if err != nil {
		return nil, err
	}
	deployments, err := s.broker.TemplatePlugins().All(ctx)
	if err != nil {
		return nil, err
	}
	hosts, statuses := hostsettings.Decode(stored), map[*templates.Template]keyStatus{}
	for _, t := range set {
		var status keyStatus
		if len(t.Keys) > 1 {
			status = s.rotate(ctx, t, hostsettings.TemplatesFor(hosts, t.Entry().Name), deployments)
		} else if len(t.Keys) == 1 {
			status = s.reseal(ctx, t, deployments)
		}
		if lost := t.Keys.Unreadable(t.Entry().Name, deployments); lost != "" {
			status = keyStatus{slog.LevelError, "the template's keys cannot open " + lost, templates.Remedy}
		}
		if status.message != "" {
			statuses[t] = status
		}
	}
	return statuses, nil
}

// rotate encrypts with secret_key what previous_secret_key has encrypted, once that is the key of every host.
func (s *Server) rotate(ctx context.Context, t *templates.Template, hosts []hostsettings.Template, deployments []model.Deployment) keyStatus {
	current, previous := t.Keys[:1].Public(), t.Keys[1:].Public()
	if slices.ContainsFunc(previous, func(key []byte) bool { return isAmong(current, key) }) {
		return keyStatus{slog.LevelWarn, "secret_key and previous_secret_key are the same key, so nothing is rotated", "keep that key, and check where each is read from"}
	}
	var others []string
	for _, h := range hosts {
		if len(h.Keys) == 0 || !isAmong(current, h.Keys[0]) {
			others = append(others, h.Host)
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		return keyStatus{slog.LevelWarn, "the key rotation waits until all hosts have the same secret_key", "it differs on " + english.FirstFew(others)}
	}
	done := keyStatus{slog.LevelInfo, "no secret needs previous_secret_key any more", "keep that key for as long as you keep backups from before now"}
	return cmp.Or(s.reseal(ctx, t, deployments), done)
}

// reseal encrypts with the canonical spelling of secret_key what any other key of the template has encrypted. It reports only a failure.
func (s *Server) reseal(ctx context.Context, t *templates.Template, deployments []model.Deployment) keyStatus {
	keys := t.Keys.Public()
	pattern := broker.PluginTemplate{Name: t.Entry().Name}
	var failed error
	for _, was := range deployments {
		if was.Own != nil && pattern.Matches(was.Plugin) {
			failed = cmp.Or(failed, s.resealPlugin(ctx, t, keys[1:], keys[0], was))
		}
	}
	switch {
	case errors.Is(failed, broker.ErrDeployedMeanwhile): // most likely by another host that does the same
		return keyStatus{slog.LevelDebug, "a plugin changed while its secrets got the new secret_key; retrying", failed.Error()}
	case failed != nil:
		return keyStatus{slog.LevelWarn, "failed to encrypt secrets with the new secret_key; retrying", failed.Error()}
	}
	return keyStatus{}
}

func isAmong(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(other []byte) bool { return bytes.Equal(key, other) })
}

// resealPlugin keeps the stamp, since no value changes. A secret of an unknown key stays as it is.
func (s *Server) resealPlugin(ctx context.Context, t *templates.Template, previous [][]byte, key []byte, was model.Deployment) error {
	to, changed := was, false
	to.Own = new(*was.Own)
	to.Own.Secrets = maps.Clone(was.Own.Secrets)
	for name, sealed := range was.Own.Secrets {
		if !templates.IsSealedTo(previous, sealed) {
			continue
		}
		value, err := t.Keys.Open(was.Plugin, name, sealed)
		if err == nil {
			to.Own.Secrets[name], err = templates.Seal(key, was.Plugin, name, value)
		}
		if err != nil {
			return fmt.Errorf("the secret %s of plugin %s: %w", name, was.Plugin, err)
		}
		changed = true
	}
	if !changed {
		return nil
	}
	_, err := s.broker.ChangeDeployment(ctx, was, to)
	return err
}

package server

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/internal/config"
	"parley/internal/plugin/templates"
	"parley/internal/server/httpapi"
)

const (
	hookSecretsLife    = time.Second // bounds the effect of a lost notification
	hookReadTimeout    = 5 * time.Second
	hookWarningPause   = 10 * time.Second // between two rejections in a plugin's log
	maxHookSecretsKept = 10_000           // plugins
)

// hookSecrets has the webhook secrets of the templates' plugins that get deliveries. So a flood costs Redis one read a second for each plugin that
// exists, and one for all other names together. That one refreshes the catalog, and its entry has the name "".
type hookSecrets struct {
	mu      sync.Mutex // guards entries
	entries map[string]*hookEntry
}

type hookEntry struct {
	mu       sync.Mutex // guards the rest, and makes deliveries share one read
	readAt   time.Time
	err      error
	secrets  map[string]string  // by name; nil if the plugin is gone
	warnedAt map[bool]time.Time // by whether the delivery was verified, so that a flood hides no real one
}

// forget follows a change of a plugin; "" stands for all.
func (h *hookSecrets) forget(plugin string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if plugin == "" {
		clear(h.entries)
	}
	delete(h.entries, plugin)
	delete(h.entries, "")
}

// current returns a plugin's entry with its lock held, after read has renewed it if that was due.
func (h *hookSecrets) current(ctx context.Context, plugin string, read func(context.Context) (map[string]string, error)) *hookEntry {
	h.mu.Lock()
	e := h.entries[plugin]
	if e == nil {
		if h.entries == nil || len(h.entries) >= maxHookSecretsKept {
			h.entries = map[string]*hookEntry{}
		}
		e = &hookEntry{warnedAt: map[bool]time.Time{}}
		h.entries[plugin] = e
	}
	h.mu.Unlock()
	e.mu.Lock()
	if time.Since(e.readAt) > hookSecretsLife {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hookReadTimeout) // others wait for the result
		defer cancel()
		e.secrets, e.err = read(ctx)
		e.readAt = time.Now()
	}
	return e
}

// findPluginWebhook implements httpapi.Options.PluginWebhook. It loads no module.
func (s *Server) findPluginWebhook(ctx context.Context, plugin, name string) (*httpapi.PluginWebhook, error) {
	t, at := s.templates.Load().For(plugin), -1
	if t != nil {
		at = slices.IndexFunc(t.Entry().Webhooks, func(w config.TemplateWebhook) bool { return w.Name == name })
	}
	if at < 0 {
		return nil, nil
	}
	w, created := &t.Entry().Webhooks[at], s.broker.TemplatePlugins()
	hook := &httpapi.PluginWebhook{Webhook: webhookOf(&w.Webhook), Template: t.Entry().Name}
	hook.Queue, hook.MayLackQueue = plugin, true
	catalog := s.hookSecrets.current(ctx, "", func(ctx context.Context) (map[string]string, error) { return nil, created.Refresh(ctx) })
	err := catalog.err
	catalog.mu.Unlock()
	if err != nil || !created.Has(plugin) {
		return hook, err
	}
	e := s.hookSecrets.current(ctx, plugin, func(ctx context.Context) (map[string]string, error) { return s.readHookSecrets(ctx, t, plugin) })
	defer e.mu.Unlock()
	if e.secrets[w.Secret] != "" {
		hook.Signing.Secrets = slices.DeleteFunc([]string{e.secrets[w.Secret], e.secrets[w.PreviousSecret]}, func(secret string) bool { return secret == "" })
	}
	hasSecret := hook.Signing.Secrets != nil
	hook.Rejected = func(isVerified bool, why string) {
		if !hasSecret {
			why = fmt.Sprintf("the plugin has no secret %s that this host can decrypt; set it", w.Secret)
		}
		if e.mayWarn(isVerified) {
			s.recorder.Warn(ctx, plugin, fmt.Sprintf("webhook %s rejected a delivery: %.500s", name, why))
		}
	}
	return hook, e.err
}

func (e *hookEntry) mayWarn(isVerified bool) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.secrets == nil || time.Since(e.warnedAt[isVerified]) < hookWarningPause {
		return false
	}
	e.warnedAt[isVerified] = time.Now()
	return true
}

// readHookSecrets takes only the plugin's own secrets. Every plugin's code can read those of the template.
func (s *Server) readHookSecrets(ctx context.Context, t *templates.Template, plugin string) (map[string]string, error) {
	d, err := s.broker.Deployment(ctx, plugin)
	if err != nil || d.Own == nil || d.Own.Deleting {
		return nil, err
	}
	secrets := map[string]string{}
	for _, w := range t.Entry().Webhooks {
		for _, name := range []string{w.Secret, w.PreviousSecret} {
			secrets[name], _ = t.Keys.Open(plugin, name, d.Own.Secrets[name]) // one that fails counts as unset, since another answer would reveal the plugin
		}
	}
	return secrets, nil
}

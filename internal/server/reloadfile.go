package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"parley/broker"
	"parley/client"
	"parley/host"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
)

// reloadFile applies what has changed in the config file, or nothing. The caller holds s.reloading.
func (s *Server) reloadFile(ctx context.Context) error {
	if s.opt.ReadConfig == nil {
		return nil
	}
	f, err := s.opt.ReadConfig()
	if err != nil {
		return err
	}
	if f.Namespace != s.running.file.Namespace && cmp.Or(f.Namespace, client.DefaultNamespace) != s.broker.Namespace() {
		return f.Refuse(fmt.Errorf("namespace has changed, which needs a restart; this host serves %s", s.broker.Namespace()), "namespace")
	}
	needRestart, err := f.KeepStartupKeys(s.running.file)
	if err != nil {
		return err
	}
	if _, err := s.readTemplates(f); err != nil {
		return err
	}
	next := loadConfig(f, true)
	diff := diffConfigs(s.running, next)
	if !diff.isEmpty() {
		if err := s.applyDiff(ctx, f, &diff); err != nil {
			return err
		}
		s.log.Info("the config file was reloaded", slog.Any("added", newNameList(diff.added)), slog.Any("changed", newNameList(diff.changed)),
			slog.Any("removed", newNameList(diff.removed)), slog.Any("templates", newNameList(diff.templates)),
			slog.Bool("webhooks_changed", diff.webhooks), slog.Bool("definitions_applied", !s.opt.NoApply))
	} else {
		s.resources.adopt(s.resources.newSet(f)) // its errors then have the right line numbers
	}
	if len(needRestart) > 0 {
		s.log.Warn("the config file changes keys that need a restart; they keep their current values", slog.Any("keys", newNameList(needRestart)))
	}
	s.running = next
	s.publishSettings(ctx, f)
	return nil
}

// applyDiff first does all that can fail and has no effect, then applies the definitions, which is atomic, and switches last.
func (s *Server) applyDiff(ctx context.Context, f *config.File, diff *configDiff) error {
	serveWebhooks, err := s.prepareWebhooks(ctx, f)
	if err != nil {
		return err
	}
	plugins, err := s.preparePlugins(ctx, f, diff)
	if err != nil {
		return err
	}
	if !s.opt.NoApply {
		err = s.applyFile(ctx, f, diff)
	}
	if err == nil {
		err = plugins.commit(s.life) // only a shutdown may come between the definitions and the plugins
	}
	if err != nil {
		plugins.discard()
		return err
	}
	serveWebhooks()
	s.nameServices(f)
	s.telemetry.Watch(s.plugins.Monitors) // starts the series of new plugins at 0
	s.host.Heartbeat(ctx)
	return nil
}

func (s *Server) prepareWebhooks(ctx context.Context, f *config.File) (serve func(), err error) {
	if s.apiHandler == nil {
		if len(f.Webhooks) > 0 {
			s.log.Warn(noWebhooks)
		}
		return func() {}, nil
	}
	webhooks, err := s.webhooks(ctx, f)
	if err != nil {
		return nil, err
	}
	if serve, err = s.apiHandler.PrepareWebhooks(webhooks); err != nil {
		return nil, f.Refuse(err, "webhooks")
	}
	return serve, nil
}

// pluginChange is the plugins of a reload, ready to receive.
type pluginChange struct {
	set       *resourceSet
	modules   *deploy.Change // nil if no plugin changes
	pushes    []host.PluginConfig
	databases map[string]host.Database
	stopping  []*pluginResources
}

func (s *Server) preparePlugins(ctx context.Context, f *config.File, diff *configDiff) (c *pluginChange, err error) {
	c = &pluginChange{set: s.resources.newSet(f), databases: map[string]host.Database{}}
	if !diff.hasPlugins() {
		return c, nil
	}
	if err := s.checkHandlerConflicts(f); err != nil {
		return nil, err
	}
	if err := s.checkPluginQueues(ctx, f); err != nil {
		return nil, err
	}
	for name, own := range s.resources.current.plugins {
		if diff.stops(name) {
			c.stopping = append(c.stopping, own)
		}
	}
	wanted := func(i int) bool { return diff.loads(f.Plugins[i].Name) }
	if c.pushes, err = c.set.pushPlugins(wanted); err != nil {
		return nil, err
	}
	if c.modules, err = s.plugins.Prepare(ctx, f, wanted, c.set.provide); err != nil {
		return nil, err
	}
	if err := s.openInboxes(c.set, c.databases); err != nil {
		c.discard()
		return nil, err
	}
	return c, nil
}

// checkHandlerConflicts rejects a plugin on the queue of a runner that is not from the config file.
func (s *Server) checkHandlerConflicts(f *config.File) error {
	taken := map[string]string{}
	for _, h := range s.opt.Handlers {
		taken[broker.ParsePath(h.Queue).String()] = h.name()
	}
	for _, r := range s.opt.Runners {
		taken[broker.ParsePath(r.Queue).String()] = r.Name
	}
	for i := range f.Plugins {
		p := &f.Plugins[i]
		if handler, ok := taken[broker.ParsePath(p.Queue).String()]; ok {
			return f.Refuse(fmt.Errorf("plugin %s: queue %s already has the handler %s of this program", p.Name, p.Queue, handler), "plugins", i, "queue")
		}
	}
	return nil
}

func (c *pluginChange) commit(ctx context.Context) error {
	if c.modules != nil {
		var queues []string
		for _, own := range c.stopping {
			queues = append(queues, broker.ParsePath(own.entry.Queue).String())
		}
		err := c.modules.Commit(ctx, queues, c.pushes, c.databases, func() {
			for _, own := range c.stopping {
				own.close()
			}
		})
		if err != nil {
			return err
		}
	}
	c.set.adopt(c.set)
	return nil
}

func (c *pluginChange) discard() {
	if c.modules != nil {
		c.modules.Discard()
	}
	for _, own := range c.set.plugins {
		own.close()
	}
}

package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/templates"
	"parley/internal/runner/postgres"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

// readTemplates reads the secrets and keys of the templates of f.
func (s *Server) readTemplates(f *config.File) (set templates.Set, err error) {
	readKey := func(source config.Secret) (string, error) { return s.readSecret(f, source) }
	for i := range f.PluginTemplates {
		entry := &f.PluginTemplates[i]
		t := &templates.Template{File: f, Index: i}
		if t.Secrets, err = s.resources.newSet(f.ForPlugin(i, entry.Name)).readSecrets(0); err != nil {
			return nil, err
		}
		if err := t.ReadKeys(readKey); err != nil {
			return nil, err
		}
		set = append(set, t)
	}
	return set, nil
}

// startTemplates comes before the host is announced.
func (s *Server) startTemplates(context.Context) error {
	s.deploys = newDeployMemory()
	s.tasks = append(s.tasks, s.watchDeploys)
	s.templateHost = &templates.Host{
		Plugins: s.broker.TemplatePlugins().Names, Waker: s.broker, Sweeper: s.broker, Budget: s.resources.budget,
		Open: s.openTemplatePlugin, FlushLogs: s.recorder.Flush,
		Changed: func(plugin string) {
			s.deploys.noteChange(plugin)
			s.hookSecrets.forget(plugin)
		},
		Placement: s.placement, HeldVersions: s.broker.TemplatePlugins().HeldVersions,
	}
	s.resealNow = make(chan struct{}, 1)
	s.tasks = append(s.tasks, s.tendSecrets, s.reportLackOfRoom, s.restoreModules)
	s.serveTemplates(*s.templates.Load())
	return nil
}

// reportLackOfRoom publishes which plugins wait for memory, at most once a second, until ctx ends.
func (s *Server) reportLackOfRoom(ctx context.Context) {
	for tick := time.Tick(time.Second); awaitTick(ctx, tick); {
		names := stated(s.templateHost.AwaitRoom.Load())
		s.settings.mu.Lock()
		hasChanged := !slices.Equal(names, s.settings.report.AwaitRoom)
		s.settings.report.AwaitRoom = names
		s.settings.mu.Unlock()
		if hasChanged {
			s.sendSettings(ctx)
		}
	}
}

// reloadTemplates follows the reload of the config file, and reads the secrets and keys again even if that has failed.
func (s *Server) reloadTemplates(ctx context.Context) error {
	set, err := s.readTemplates(s.running.file)
	if err != nil || len(set)+len(*s.templates.Load()) == 0 {
		return err
	}
	s.serveTemplates(set)
	s.updateSettings(ctx, func(r *hostsettings.Report) { r.Templates = s.describeTemplates() })
	sleep.Wake(s.resealNow)
	return nil
}

func (s *Server) serveTemplates(set templates.Set) {
	s.templates.Store(&set)
	s.fenceTemplates(set)
	if len(set) > 0 {
		s.cacheCheck.Do(s.warnOfMissingCache)
	}
	s.plugins.ServeTemplates(s.templateHost, set)
}

// warnOfMissingCache is for a host with templates, which loads a plugin whenever that wakes up.
func (s *Server) warnOfMissingCache() {
	if dir := deploy.CacheDir(s.opt.Config.Host.Cache); dir != "" && os.MkdirAll(dir, 0o700) == nil {
		if probe, err := os.MkdirTemp(dir, "*.tmp"); err == nil && os.Remove(probe) == nil {
			return
		}
	}
	s.log.Warn("this host cannot write to a cache, so it compiles a template's plugin each time that wakes up; set host.cache to a writable folder")
}

// fenceTemplates puts every queue behind the recovery fence of a template's database. A plugin that is not loaded may still have receipts there.
func (s *Server) fenceTemplates(set templates.Set) {
	for _, t := range set {
		i, err := s.opt.Config.FindDatabase(t.Entry().Database())
		if err == nil && !slices.Contains(s.fencedDatabases, i) {
			s.databases[i].ConfinedInbox(postgres.InboxOptions{}, "*", nil) // it closes with the database
			s.fencedDatabases = append(s.fencedDatabases, i)
			s.log.Warn("all plugins of a template share its database, and can read and change each other's rows",
				slog.String("template", t.Entry().Name), slog.String("database", t.Entry().Database()))
		}
	}
}

// openTemplatePlugin implements templates.Host.Open. The secrets stay out of the host's redactor, where one plugin's could garble the logs of all.
func (s *Server) openTemplatePlugin(p *config.Plugin, secrets map[string]string) templates.Resources {
	own := &pluginResources{entry: p, secrets: guest.NewSecrets(secrets), client: s.resources.newClient(p)}
	s.resources.onDemand.Store(own, nil)
	r := templates.Resources{Provide: s.resources.provider(own), Close: func() {
		s.resources.onDemand.Delete(own)
		own.close()
	}}
	if i, err := s.opt.Config.FindDatabase(p.Database()); err == nil {
		own.inbox = s.databases[i].ConfinedInbox(deploy.InboxOptions(p), "*", nil) // as in fenceTemplates, so that a load does not change the fence
		r.Database = own.inbox
	}
	return r
}

// checkTakenNames rejects an entry or handler that would run on what a template has created, as after the template was removed from the file.
func (s *Server) checkTakenNames(ctx context.Context, f *config.File) error {
	created := s.broker.TemplatePlugins()
	if err := created.Refresh(ctx); err != nil {
		return err
	}
	for i, p := range f.Plugins {
		for _, name := range []string{p.Name, p.Queue} {
			if created.Has(name) {
				return f.Refuse(fmt.Errorf("%s is a template's plugin, which plugin %s would take over; rename that, or run %s", name, p.Name,
					english.Command("plugin delete %s", name)), "plugins", i)
			}
		}
	}
	return nil
}

func (s *Server) describeTemplates() (all []hostsettings.Template) {
	for _, t := range *s.templates.Load() {
		onPlan := func(plan string) hostsettings.Template {
			entry := t.File.ForPlan(t.Index, t.Entry().Name, plan).Plugins[0]
			return hostsettings.Template{
				Limits:     model.AttemptLimits{Time: time.Duration(*entry.Limits.Time), Memory: int64(*entry.Limits.Memory)},
				MaxReaders: *cmp.Or(entry.MaxReaders, new(host.DefaultMaxReaders)),
			}
		}
		d := onPlan("")
		d.Name, d.Capabilities, d.Keys = t.Entry().Name, t.File.ForPlugin(t.Index, t.Entry().Name).Plugins[0].Capabilities, t.Keys.Public()
		d.Plans, d.Webhooks = map[string]hostsettings.Template{}, map[string]string{}
		for plan := range t.Entry().Plans {
			d.Plans[plan] = onPlan(plan)
		}
		for _, w := range t.Entry().Webhooks {
			if s.api != nil {
				d.Webhooks[w.Name] = w.Secret
			}
		}
		all = append(all, d)
	}
	return all
}

package hostcmd

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/templates"
	"parley/internal/server"
	"parley/internal/text/english"
	"parley/internal/text/near"
)

func (p *applying) warn(text string, args ...any) {
	p.warnings++
	p.Out.Warn(text, args...)
}

func (p *applying) rejectWarningsIfStrict() error {
	if !p.strict || p.warnings == 0 {
		return nil
	}
	return cmdutil.Usagef("%s has %s, so nothing was applied; fix the file, or leave out --strict", p.file, english.Plural(p.warnings, "warning"))
}

// check finds the mistakes in the file itself. It connects only to learn which versions its plugins would run.
func (p *applying) check(cmd *cobra.Command, f *config.File, connect func() (*cmdutil.Link, error)) error {
	for _, text := range f.Warnings() {
		p.warn(text)
	}
	var direct *client.Client
	if p.checkPlugins || hasGrantFindings(f) {
		if c, err := connect(); err == nil { // or else the file's own mistakes come first
			f = deploy.WithoutReplacedSources(cmd.Context(), deployments{cases: c.Admin}, p.Settings.Registries, f)
			if c.Redis != nil {
				direct = c.Redis.Client
			}
		}
	}
	err := deploy.CheckGrants(f, p.warn)
	if err == nil && p.checkPlugins {
		log := slog.New(term.LogHandler(cmd.ErrOrStderr(), slog.LevelError, p.Settings.JSON()))
		opt := serverOptions(p.Settings, f, log)
		opt.Client = direct
		if err = server.CheckPlugins(cmd.Context(), opt); err == nil {
			err = p.checkStored(cmd.Context(), f, connect)
		}
	}
	if err != nil {
		return err
	}
	return p.rejectWarningsIfStrict()
}

func (p *applying) checkStored(ctx context.Context, f *config.File, connect func() (*cmdutil.Link, error)) error {
	c, err := connect()
	if err != nil {
		return nil // run reports it, after the file's own mistakes
	}
	lost, err := p.Settings.UnreadableSecrets(ctx, c.Admin, f, p.Out.Warn)
	if lost != "" {
		return cmdutil.Usagef("the keys of %s cannot open %s; %s", p.file, lost, templates.Remedy)
	}
	if err != nil || p.isUpgrade { // one customer's module does not block a migration, which changes no module
		return err
	}
	return checkStoredModules(ctx, c.Admin, f)
}

func hasGrantFindings(f *config.File) (found bool) {
	err := deploy.CheckGrants(f, func(string, ...any) { found = true })
	return found || err != nil
}

// checkQueues only warns of a plugin's or webhook's missing queue, because another file may define it before a host starts.
// --check-plugins asks whether a host would start now, and so does the check before a migration.
func (p *applying) checkQueues(f *config.File, known *broker.Definitions) error {
	defined := f.QueueNames()
	for _, t := range f.Topics {
		defined = append(defined, t.Name)
	}
	var missing []error
	check := func(path string, key ...any) {
		queue := broker.ParsePath(path).Entity
		if !slices.Contains(defined, queue) && !slices.ContainsFunc(known.Queues, func(q broker.QueueSettings) bool { return q.Name == queue }) {
			const text = "queue %q is neither in this file nor in the namespace, so a host would not start; %s"
			missing = append(missing, f.Refuse(fmt.Errorf(text, queue, near.Hint(queue, defined, "define it in the file")), key...))
		}
	}
	for i := range f.Plugins {
		check(f.Plugins[i].Queue, "plugins", i, "queue")
	}
	for i := range f.Webhooks {
		check(f.Webhooks[i].Queue, "webhooks", i, "queue")
	}
	for _, err := range missing {
		if p.checkPlugins {
			return err
		}
		p.warn(textOf(err))
	}
	return p.rejectWarningsIfStrict()
}

package hostcmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/system/sleep"
)

// loadConfig reads the file of -f and the .env beside it, prints the warnings that are new, and watches the files that it names.
func (d *developer) loadConfig() (*config.File, error) {
	if d.configPath == "" {
		return d.folderConfig()
	}
	if d.file == nil { // before the first read, so that no edit is missed
		d.configFiles.Set([]string{d.configPath, d.dotenvPath()}, time.Time{})
	}
	f, err := d.Settings.ReadConfig(d.configPath)
	if err == nil {
		err = applyMocks(f, d.mocks)
	}
	switch {
	case err != nil:
		return nil, err
	case len(f.Plugins)+len(f.PluginTemplates)+len(f.Queues) == 0:
		return nil, cmdutil.Usagef("%s has no plugins or queues: there is nothing to run", d.configPath)
	case d.client != nil && d.namespaceOf(f) != d.client.Namespace():
		return nil, cmdutil.Usagef("%s changes the namespace, which needs a restart of parley dev", d.configPath)
	}
	d.fileListen = f.Host.API.Listen
	d.warnOnce(slices.Concat(f.Warnings(), dropUnusedKeys(f), d.loadDotenv()))
	d.configFiles.Set(append(configFiles(f), d.dotenvPath()), time.Time{})
	return f, nil
}

// folderConfig gives the plugin in a folder a queue of its name, and reads and watches the folder's .env.
func (d *developer) folderConfig() (*config.File, error) {
	if d.Settings.Environment != "" && !d.Settings.FromEnv["env"] {
		return nil, cmdutil.Usagef("--env needs a config file: name it with -f")
	}
	d.configFiles.Set([]string{d.dotenvPath()}, time.Time{})
	d.warnOnce(d.loadDotenv())
	name := filepath.Base(d.folder)
	const text = "queues: [{name: %[3]q}]\nplugins: [{name: %[1]q, source: %[2]q, queue: %[3]q}]\n"
	return config.Parse(filepath.Join(d.folder, "dev"), fmt.Appendf(nil, text, name, d.folder, devQueue(d.folder, name)))
}

func (d *developer) dotenvPath() string {
	return filepath.Join(cmp.Or(d.folder, filepath.Dir(d.configPath)), dotenvFile)
}

// loadDotenv sets the variables of the next server.
func (d *developer) loadDotenv() (warnings []string) {
	d.env, warnings = readDotenv(d.dotenvPath(), d.Settings.Getenv)
	return append(warnings, unreadDotenvs(d.dotenvPath())...)
}

// warnOnce prints the warnings that the previous config did not have.
func (d *developer) warnOnce(warnings []string) {
	for _, text := range warnings {
		if !slices.Contains(d.warned, text) {
			d.Out.Warn(text)
		}
	}
	d.warned = warnings
}

// configFiles returns all files that a server reads for f, except the sources of plugins.
func configFiles(f *config.File) []string {
	files := slices.DeleteFunc(f.Files(), func(file string) bool {
		return slices.ContainsFunc(f.Plugins, func(p config.Plugin) bool { return f.Path(p.Source) == file })
	})
	readAtStart := []string{f.Host.Outbound.CA}
	for _, database := range f.Databases {
		readAtStart = append(readAtStart, database.URL.File)
	}
	for _, file := range readAtStart {
		if file != "" {
			files = append(files, f.Path(file))
		}
	}
	return files
}

// awaitConfig returns the config once it or one of its files has changed and it is valid, or nil when ctx ends.
func (d *developer) awaitConfig(ctx context.Context) *config.File {
	for sleep.For(ctx, devPoll) {
		if !d.configFiles.Changed() {
			continue
		}
		f, err := d.loadConfig()
		if err == nil {
			return f
		}
		d.tell.configFailed(textOf(err), "nothing of it was applied", "")
	}
	return nil
}

// replaceServer opens a server for next, or else for the previous config. If neither starts, for example because a secret is gone,
// it keeps the data and waits for a fix. It reports false when ctx ends.
func (d *developer) replaceServer(ctx context.Context, next *config.File) bool {
	for ; next != nil; next = d.awaitConfig(ctx) {
		switch err := d.openServer(ctx, next); {
		case err == nil:
			d.tell.reloaded(d.loginURL())
			return true
		case ctx.Err() != nil:
		case d.openServer(ctx, d.file) == nil:
			d.tell.configFailed(textOf(err), "the previous config keeps running", d.loginURL())
			return true
		default:
			d.tell.configFailed(textOf(err), "nothing runs until that is fixed, and messages wait", "")
		}
	}
	return false
}

// prune removes the definitions that were deleted from the config file, unless that would lose messages. As an apply, it also takes an edit
// that goes back to an earlier file, which the start of a host may leave out.
func (d *developer) prune(ctx context.Context) {
	if d.configPath == "" {
		return
	}
	a := admin.New(d.client)
	defs, err := d.file.Resolve(ctx, inclient.Store(a.Client()))
	if err == nil {
		defs.Origin.Prune = true
		err = applyWithoutLoss(ctx, a, defs)
	}
	if err != nil && ctx.Err() == nil {
		d.Out.Warn("definitions that were deleted from the config file stay in force: " + textOf(err))
	}
}

// applyWithoutDialogs lets f change its contracts if no conversation is open, and reports whether it did. No server may run.
func (d *developer) applyWithoutDialogs(ctx context.Context, f *config.File) bool {
	a := admin.New(d.client)
	defs, err := f.Resolve(ctx, inclient.Store(a.Client()))
	defs.Origin.HasNoDialogs = true
	err = cmp.Or(err, a.EachEndpoint(ctx, "", "", func(e api.Endpoint) bool {
		defs.Origin.HasNoDialogs = e.State == string(broker.StateClosed)
		return defs.Origin.HasNoDialogs
	}))
	return err == nil && defs.Origin.HasNoDialogs && applyWithoutLoss(ctx, a, defs) == nil
}

func applyWithoutLoss(ctx context.Context, a *admin.Admin, defs broker.Definitions) error {
	plan, err := a.PlanApply(ctx, defs)
	if err != nil {
		return err
	}
	for _, removal := range plan.Removals {
		if removal.Messages > 0 {
			return fmt.Errorf("%s %s still has messages; remove it with parley apply --prune", removal.Kind, removal.Name)
		}
	}
	_, err = a.Apply(ctx, plan)
	return err
}

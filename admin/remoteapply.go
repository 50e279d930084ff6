package admin

import (
	"context"
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/config/ineffective"
)

// ParseDefinitions returns the entities of a YAML or JSON document that a remote caller sent, and warnings about it. The document is a
// config file, for which this process reads no file and no variable; see config.ParseEntities. Pruning needs its name key.
// If it has environments, that of the running hosts applies.
func (a *Admin) ParseDefinitions(ctx context.Context, document []byte, prune bool) (defs broker.Definitions, warnings []string, err error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return broker.Definitions{}, nil, err
	}
	environment, err := a.hostsEnvironment(ctx)
	if err != nil {
		return defs, nil, err
	}
	f, err := environment.ParseEntities("request", document)
	switch {
	case err != nil:
		return defs, nil, err
	case f.Namespace != "" && f.Namespace != a.client.Namespace():
		return defs, nil, broker.ErrInvalid.With("the document is for namespace %q, and this host serves %q", f.Namespace, a.client.Namespace())
	case f.Empty():
		return defs, nil, broker.ErrInvalid.With("the document defines no entities: give it a list such as queues")
	}
	known, err := a.broker.Defined(ctx)
	if err != nil {
		return defs, nil, err
	}
	if defs, err = f.Definitions(known.HasService); err != nil {
		return defs, nil, err
	}
	if err := f.CheckUses(&defs, &known); err != nil {
		return defs, nil, err
	}
	defs.Origin.Prune = prune
	if prune {
		err = f.CheckPrune(&known, func() ([]api.Change, error) { return a.PreviewApply(ctx, defs) })
	}
	warnings = append(f.Warnings(), ineffective.Settings(ctx, f, &known, a.Hosts, a.Workers)...)
	if environment == "" && len(f.Environments) > 0 {
		warnings = append(warnings, "the key environments is not applied, because no host of this namespace runs with --env")
	}
	return defs, append(warnings, a.unknownHistories(&defs)...), err
}

func (a *Admin) hostsEnvironment(ctx context.Context) (config.Environment, error) {
	reports, err := a.hostReports(ctx)
	running := hostsettings.TargetOf(reports, "").Environments
	switch {
	case len(running) > 1:
		return "", broker.ErrInvalid.With("the hosts run different environments, %q; stop those that do not belong here", running)
	case len(running) == 0 || running[0] == hostsettings.TopLevel:
		return "", err
	}
	return config.Environment(running[0]), nil
}

// unknownHistories warns of the queues whose history this process would not copy. It cannot know the databases of other hosts.
func (a *Admin) unknownHistories(defs *broker.Definitions) (warnings []string) {
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if database := q.Jobs.History.Database; database != "" && a.histories.jobs[database] == nil {
			warnings = append(warnings, fmt.Sprintf("queue %q keeps its history in database %s, which this host lacks; "+
				"no job is copied there until a host has it under databases in its own config file", q.Name, database))
		}
		if database := q.ArchiveDatabase; database != "" && a.histories.jobs[database] == nil {
			warnings = append(warnings, fmt.Sprintf("queue %q keeps its archive in database %s, which this host lacks; "+
				"it stays in Redis until a host has it under databases in its own config file", q.Name, database))
		}
	}
	return warnings
}

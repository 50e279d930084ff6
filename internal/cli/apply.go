package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/host/config"
	"parley/internal/english"
)

// apply is broker.EntityAdmin's Apply for people: it prints the plan as it was
// carried out.
func (g fileCommands) apply() *cobra.Command {
	p := &applying{deps: deps(g), sure: confirmation{out: g.out}}
	cmd := &cobra.Command{
		Use:   "apply -f FILE [--dry-run] [--strict] [--prune [--yes]]",
		Short: "Create and update entities from a config file; only --prune removes any",
		Long: `Create and update entities from a config file, and print the changes.

Entities defined by other files are kept. So are entities that this file no longer lists, unless you pass --prune, which
asks for confirmation (or takes --yes) and removes those that no other file defines. A file is identified by its name:
key, or else by its path. A file with a revision: key never overwrites settings from a higher revision.`,
		Args: noneButFile,
		PreRunE: func(*cobra.Command, []string) error {
			if !p.prune || p.dryRun {
				return nil
			}
			return p.sure.possible("may permanently remove definitions, and queues with their messages")
		},
		RunE: p.run,
	}
	fileFlag(cmd, &p.file)
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "print the plan and change nothing")
	cmd.Flags().BoolVar(&p.prune, "prune", false, "remove entities that this file defined earlier and no longer lists")
	cmd.Flags().BoolVar(&p.strict, "strict", false, "treat warnings about the file as errors: change nothing and exit with 2")
	p.sure.flag(cmd)
	return cmd
}

// applying is one run of apply.
type applying struct {
	deps
	sure          confirmation
	file          string
	dryRun, prune bool
	strict        bool
}

// run reads the file, connects where it belongs, and applies it.
func (p *applying) run(cmd *cobra.Command, _ []string) error {
	f, opt, err := p.settings.load(p.file)
	if err != nil {
		return err
	}
	if err := p.check(f); err != nil {
		return err
	}
	opt.log = p.out.warn
	c, err := p.conn.open(cmd.Context(), opt)
	if err != nil {
		return err
	}
	defer c.close()
	defs, err := definitions(cmd.Context(), c, f)
	if err != nil {
		return err
	}
	if defs.Origin.Prune = p.prune; p.prune && !p.dryRun {
		if err := p.mayPrune(cmd.Context(), c, &defs); err != nil {
			return err
		}
	}
	changes, err := c.admin.Apply(cmd.Context(), defs, p.dryRun)
	if err != nil {
		return err
	}
	return p.print(cmd, f, opt, changes)
}

// check prints the warnings about the file, and with --strict rejects a file that has any.
func (p *applying) check(f *config.File) error {
	warnings := 0
	warn := func(text string, args ...any) {
		warnings++
		p.out.warn(text, args...)
	}
	for _, text := range f.Warnings() {
		warn(text)
	}
	if err := checkGrants(f, warn); err != nil || !p.strict || warnings == 0 {
		return err
	}
	return usage("%s has %s, so nothing was applied; fix the file, or leave out --strict", p.file, english.Plural(warnings, "warning"))
}

// print says which namespace was meant, on standard error, and prints a row for
// each definition.
func (p *applying) print(cmd *cobra.Command, f *config.File, opt connectOptions, changes []broker.Change) error {
	if !p.settings.json() {
		done := "Applied to"
		if p.dryRun {
			done = "Plan (dry run) for"
		}
		if err := printf(p.out.stderr, "%s %s\n", done, p.settings.where(opt)); err != nil {
			return err
		}
	}
	out := p.out.rows(cmd, "ACTION", "KIND", "NAME", "DETAIL")
	for _, ch := range changes {
		out.row(api.Change(ch), ch.Action, strings.ReplaceAll(ch.Kind, "_", " "), ch.Name, ch.Detail)
	}
	if f.Empty() {
		return out.end("the file defines no entities")
	}
	return out.end("nothing to do: every list of the file is empty, and it has defined nothing before")
}

// mayPrune asks for what would be removed, and refuses a queue that somebody
// reads. What comes to a queue from then on saves it.
func (p *applying) mayPrune(ctx context.Context, c *connection, defs *broker.Definitions) error {
	changes, err := c.admin.Apply(ctx, *defs, true)
	if err != nil {
		return err
	}
	var gone []string
	defs.Origin.Purge = map[string]broker.PurgePlan{}
	for _, ch := range changes {
		if ch.Action != broker.ActionRemove {
			continue
		}
		r := broker.Ref{Kind: broker.EntityKind(ch.Kind), Name: ch.Name}
		what := r.String()
		if r.Kind == broker.KindQueue {
			q, err := c.admin.Queue(ctx, ch.Name)
			if err != nil {
				return err
			}
			if err := unread(ctx, c, &q, "use parley queue delete --force"); err != nil {
				return err
			}
			if defs.Origin.Purge[ch.Name], err = c.admin.PlanPurge(ctx, ch.Name); err != nil {
				return err
			}
			what += " and its " + english.Plural(q.Counts.Total, "message")
		}
		gone = append(gone, what)
	}
	if len(gone) == 0 {
		return nil
	}
	return p.sure.ask("permanently removes %s", strings.Join(gone, ", "))
}

// noneButFile takes no arguments; who gives one has left out -f.
func noneButFile(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && !cmd.Flags().Changed("file") {
		return usage("missing -f before the file name: %s -f %s", cmd.CommandPath(), args[0])
	}
	return exactly()(cmd, args)
}

// fileFlag adds -f, which every command has that takes a configuration file.
func fileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVarP(file, "file", "f", "", "configuration file (YAML)")
}

// definitions are those of the file, with the defaults that suit the namespace.
func definitions(ctx context.Context, c *connection, f *config.File) (broker.Definitions, error) {
	var failed error
	defs, err := f.Definitions(func(queue string) bool {
		info, err := c.admin.Queue(ctx, queue)
		if err != nil && !errors.Is(err, broker.ErrUnknownEntity) {
			failed = errors.Join(failed, err)
		}
		return len(info.Services) > 0
	})
	if err := errors.Join(err, failed); err != nil {
		return defs, err
	}
	known, err := c.admin.Defined(ctx)
	if err != nil {
		return defs, err
	}
	return defs, f.CheckUses(&defs, &known)
}

package cli

import (
	"context"
	"strings"

	"parley/host/deploy"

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
	defs, err := c.Admin.ResolveDefinitions(cmd.Context(), f)
	if err != nil {
		return err
	}
	defs.Origin.Prune = p.prune
	changes, err := p.apply(cmd.Context(), c, defs)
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
	if err := deploy.CheckGrants(f, warn); err != nil || !p.strict || warnings == 0 {
		return err
	}
	return usage("%s has %s, so nothing was applied; fix the file, or leave out --strict", p.file, english.Plural(warnings, "warning"))
}

// print says which namespace was meant, on standard error, and prints a row for
// each definition.
func (p *applying) print(cmd *cobra.Command, f *config.File, opt connectOptions, changes []api.Change) error {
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
		out.row(ch, ch.Action, strings.ReplaceAll(ch.Kind, "_", " "), ch.Name, ch.Detail)
	}
	if f.Empty() {
		return out.end("the file defines no entities")
	}
	return out.end("nothing to do: every list of the file is empty, and it has defined nothing before")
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

// apply previews defs, or applies them after confirming any removals.
func (p *applying) apply(ctx context.Context, c *connection, defs broker.Definitions) ([]api.Change, error) {
	if p.dryRun {
		return c.Admin.PreviewApply(ctx, defs)
	}
	plan, err := c.Admin.PlanApply(ctx, defs)
	if err != nil {
		return nil, err
	}
	var removed []string
	for _, r := range plan.Removals {
		ref := broker.Ref{Kind: broker.EntityKind(r.Kind), Name: r.Name}
		what := ref.String()
		if ref.Kind == broker.KindQueue {
			what += " and its " + english.Plural(r.Messages, "message")
		}
		removed = append(removed, what)
	}
	if len(removed) > 0 {
		if err := p.sure.ask("permanently removes %s", strings.Join(removed, ", ")); err != nil {
			return nil, err
		}
	}
	defer p.out.progress("applying", 0).end()
	return c.Admin.Apply(ctx, plan)
}

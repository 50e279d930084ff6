package definitioncmd

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model/convert"
)

// kindCommand has the commands that every kind of definition but queues has:
// list, show and delete.
type kindCommand struct {
	Use, Short string
	kind       broker.EntityKind
	args       string   // what names one, in the Use line
	heads      []string // columns, each a word of the file
	removes    string   // what else a removal does, for its question; "": it needs none
}

var (
	typeKind     = kindCommand{"type", "Inspect message types, or remove them", broker.KindMessageType, "NAME", []string{"validation"}, ""}
	contractKind = kindCommand{"contract", "Inspect contracts, or remove them", broker.KindContract, "NAME", []string{"messages"}, ""}
	serviceKind  = kindCommand{
		"service", "Inspect services, or remove them", broker.KindService, "NAME",
		[]string{"queue", "contracts"},
		"ends its conversations: their messages are deleted, and the far sides receive an Error",
	}
	priorityKind = kindCommand{
		"priority", "Inspect priority rules, or remove them", broker.KindPriority, "NAME",
		[]string{"contract", "local_service", "remote_service", "level"},
		"",
	}
	notificationKind = kindCommand{
		"notification", "Inspect event notifications, or remove them", broker.KindNotification, "EVENT QUEUE SERVICE",
		[]string{"event", "queue", "to"},
		"",
	}
)

// command makes the group, with more commands behind its own.
func (k kindCommand) command(d cmdutil.Deps, more ...*cobra.Command) *cobra.Command {
	return cmdutil.Group(k.Use, k.Short, append([]*cobra.Command{k.list(d), k.show(d), cmdutil.Changes(k.remove(d))}, more...)...)
}

// ref is the definition that arguments name.
func (k kindCommand) ref(args []string) broker.Ref {
	if k.kind == broker.KindNotification {
		return broker.EventNotification{Event: args[0], Queue: args[1], To: args[2]}.Ref()
	}
	return broker.Ref{Kind: k.kind, Name: args[0]}
}

// words are the columns of one definition. What has several settings below one
// word, such as messages, is joined.
func (k kindCommand) words(d broker.Definition) []any {
	cells := make([]any, 0, len(k.heads)+1)
	if k.kind != broker.KindNotification {
		cells = append(cells, d.Ref().Name)
	}
	for _, head := range k.heads {
		var parts []string
		for _, s := range d.Words() {
			if s.Key == head {
				parts = append(parts, strings.Trim(s.Value, "[]"))
			} else if name, ok := strings.CutPrefix(s.Key, head+"."); ok {
				parts = append(parts, name+" by "+s.Value)
			}
		}
		cells = append(cells, strings.Join(parts, ", "))
	}
	return cells
}

// list makes the command that prints every definition of the kind, a row each.
func (k kindCommand) list(d cmdutil.Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all " + k.plural() + " with their settings",
		RunE: d.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			defined, err := c.Admin.AllDefinitions(cmd.Context())
			if err != nil {
				return err
			}
			var heads []string
			if k.kind != broker.KindNotification {
				heads = append(heads, "NAME")
			}
			for _, h := range k.heads {
				heads = append(heads, strings.ToUpper(strings.ReplaceAll(h, "_", " ")))
			}
			p := d.Out.Rows(cmd, heads...)
			for _, d := range defined.All() {
				if d.Ref().Kind == k.kind {
					p.Row(convert.Definition(d), k.words(d)...)
				}
			}
			return p.End("none in namespace " + c.Opt.Namespace)
		}),
	}
}

// show makes the command that prints one definition and what refers to it.
func (k kindCommand) show(d cmdutil.Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "show " + k.args,
		Short: "Show one of the " + k.plural() + " and the entities that refer to it",
		RunE: d.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			found, users, err := c.Admin.Definition(cmd.Context(), k.ref(args))
			if err != nil {
				return err
			}
			def := found.All()[0]
			j := convert.Definition(def)
			j["used_by"] = users
			pairs := []any{"name", def.Ref().Name}
			for _, s := range def.Words() {
				pairs = append(pairs, s.Key, s.Value)
			}
			return d.Out.Object(cmd, j, append(pairs, "used by", strings.Join(users, ", "))...)
		}),
	}
}

// remove makes the command that removes a definition. It asks first where more
// goes than the definition.
func (k kindCommand) remove(d cmdutil.Deps) *cobra.Command {
	sure := cmdutil.Confirmation{Out: d.Out}
	cmd := &cobra.Command{
		Use:   "delete " + k.args,
		Short: "Remove one of the " + k.plural() + "; rejected while other entities refer to it",
		RunE: d.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			r := k.ref(args)
			if k.removes != "" {
				if err := sure.Ask("removes %s and %s", r, k.removes); err != nil {
					return err
				}
			}
			removed, err := c.Admin.RemoveDefinition(cmd.Context(), r)
			if err != nil {
				return err
			}
			return d.Out.Object(cmd, removed, strings.ReplaceAll(string(r.Kind), "_", " "), r.Name, "status", "deleted")
		}),
	}
	if k.removes != "" {
		cmd.Use += " [--yes]"
		cmd.PreRunE = func(_ *cobra.Command, args []string) error {
			return sure.Require("removes " + k.ref(args).String() + " and " + k.removes)
		}
		sure.Flag(cmd)
	}
	return cmd
}

// plural is what the kind's short text calls several of it.
func (k kindCommand) plural() string {
	names, _, _ := strings.Cut(strings.TrimPrefix(k.Short, "Inspect "), ",")
	return names
}

// Commands returns the commands service, contract, type, priority and notification.
func Commands(d cmdutil.Deps) []*cobra.Command {
	return []*cobra.Command{serviceKind.command(d), contractKind.command(d), typeKind.command(d), priorityKind.command(d), notificationKind.command(d)}
}

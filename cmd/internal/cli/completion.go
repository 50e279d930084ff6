package cli

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// completionPatience is how long somebody who pressed Tab waits for names from
// the broker.
const completionPatience = time.Second

// What the words of a Use line and the flags that take text stand for. A
// command that names its arguments so is completed by itself.
var (
	completedArgs  = map[string]string{"QUEUE": "queue", "PATH": "path", "SERVICE": "service", "PLUGIN": "plugin", "TOPIC": "topic", "SUBSCRIPTION": "subscription"}
	completedFlags = map[string]string{"queue": "queue", "from": "service", "to": "service", "service": "service", "plugin": "plugin"}
	flagChoices    = map[string]string{
		"output": "table|json", "settle": "complete|abandon|dead-letter|none", "mode": "peek-lock|receive-and-delete", "what": "all|send|receive",
		"state": "SO|CO|DI|DO|ER|CD", "log-format": "text|json", "log-level": "debug|info|warn|error",
	}
)

// completion answers what a shell asks when somebody presses Tab.
type completion cmdutil.Deps

// completing reports whether a shell asks how the command line could go on.
func completing(args []string) bool {
	return len(args) > 0 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// addCompletion adds the command that prints a shell's script, and answers what
// that script asks.
func addCompletion(d cmdutil.Deps, root *cobra.Command, args []string) {
	root.InitDefaultCompletionCmd(args...)
	for _, cmd := range root.Commands() {
		if cmd.Name() == "completion" {
			cmdutil.RequireSubcommand(cmd)
		}
	}
	if completing(args) {
		completion(d).addTo(root)
	}
}

// addTo has the shell complete names that only the broker knows. Whatever fails
// is silent: nobody asked for a command yet.
func (c completion) addTo(cmd *cobra.Command) {
	cmd.SetErr(io.Discard)
	if words := argumentWords(cmd.Use); len(words) > 0 && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			word := words[min(len(args), len(words)-1)]
			if len(args) >= len(words) && !strings.HasSuffix(word, "...") {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			word = strings.TrimSuffix(word, "...")
			if word == "FILE" || word == "DIR" {
				return nil, cobra.ShellCompDirectiveDefault
			}
			return c.complete(cmd, completedArgs[word], word, args, typed)
		}
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		kind, choices := completedFlags[f.Name], flagChoices[f.Name]
		if kind == "" && choices == "" || f.Value.Type() != "string" {
			return
		}
		_ = cmd.RegisterFlagCompletionFunc(f.Name, func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return c.complete(cmd, kind, choices, nil, typed)
		})
	})
	for _, sub := range cmd.Commands() {
		c.addTo(sub)
	}
}

// complete is what begins as typed: names of a kind, or else the choices, and
// nothing that was given before.
func (c completion) complete(cmd *cobra.Command, kind, choices string, given []string, typed string) ([]string, cobra.ShellCompDirective) {
	var names []string
	switch {
	case kind != "":
		names = c.names(cmd, kind)
	case strings.Contains(choices, "|"):
		names = strings.Split(choices, "|")
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, typed) || slices.Contains(given, name) || term.Visible(name) != name
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// names asks the broker that the command line and the environment name; nil
// when it does not answer in time.
func (c completion) names(cmd *cobra.Command, kind string) []string {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionPatience)
	defer cancel()
	if c.Settings.Prepare(cmd, nil) != nil {
		return nil
	}
	opt, err := c.Settings.ConnectOptions(nil)
	if err != nil {
		return nil
	}
	b, err := cmdutil.Connect(ctx, opt)
	if err != nil {
		return nil
	}
	defer b.Close()
	var names []string
	switch kind {
	case "queue", "path":
		names, _ = b.Admin.QueueNames(ctx)
		if kind == "path" {
			for _, q := range slices.Clone(names) {
				names = append(names, broker.Path{Entity: q, Sub: broker.SubDeadLetter}.String())
			}
		}
	case "topic", "subscription":
		defs, _ := b.Admin.AllDefinitions(ctx)
		for i := range defs.Queues {
			if q := &defs.Queues[i]; kind == "topic" && q.Topic != nil || kind == "subscription" && q.Subscription != nil {
				names = append(names, q.Name)
			}
		}
	case "service":
		queues, _ := b.Admin.Queues(ctx)
		for i := range queues {
			names = append(names, queues[i].Services...)
		}
	case "plugin":
		plugins, _ := b.Admin.Plugins(ctx)
		for _, p := range plugins {
			names = append(names, p.Plugin)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

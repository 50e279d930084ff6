package plugincmd

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/text/usertext"
)

const setHelp = `Set or remove the plan, config values and secrets of a plugin that belongs to a template, without a deploy. Without a flag,
show its plan, config values, webhooks and the names of its secrets. A secret cannot be read back.

A secret's value is never an argument. --secret NAME reads it from standard input, --secret NAME=file:PATH from a file,
and --secret NAME=env:VARIABLE from a variable. A byte order mark and trailing newlines are dropped from the first two.

Hosts reload the plugin, and the command waits until no attempt has the old values. An idle plugin is not tried with
the new ones. A first value creates the plugin, so that its first version can start with it. See parley docs templates.`

// secretSources is the remedy of errors that must not quote an argument, which may be the secret by mistake.
const secretSources = "pipe the value to --secret NAME, or use --secret NAME=file:PATH or --secret NAME=env:VARIABLE"

// maxSecretInput bounds what is read for one secret. The use case has the exact limit.
const maxSecretInput = 1 << 20

// valueFlags are the changes that plugin set was asked for.
type valueFlags struct{ config, secrets, removedConfig, removedSecrets []string }

func (g commands) set() *cobra.Command {
	var f valueFlags
	var plan string
	var removesPlan bool
	req := api.PluginValuesRequest{Wait: api.DefaultRolloutWait}
	cmd := &cobra.Command{
		Use:   "set PLUGIN [--plan PLAN | --remove-plan] [--config KEY=VALUE] [--secret NAME[=file:PATH|env:VARIABLE]] [--remove-config KEY] [--remove-secret NAME]",
		Short: "Set, remove or show the plan, config values and secrets of a template's plugin",
		Long:  setHelp,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cmdutil.Usagef("the only argument is PLUGIN: set a config value with --config KEY=VALUE; for a secret, %s", secretSources)
			}
			return cmdutil.Exactly("PLUGIN")(cmd, args)
		},
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			req.Plugin = args[0]
			if plan != "" && removesPlan {
				return cmdutil.Usagef("both --plan and --remove-plan are given: give one")
			}
			if plan != "" || removesPlan {
				req.Plan = &plan
			}
			if req.Config, err = f.configChanges(g.Out); err == nil {
				req.Secrets, err = g.secretChanges(cmd, &f)
			}
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			values, err := c.Admin.SetPluginValues(cmd.Context(), req)
			if err != nil {
				return err
			}
			g.Out.WarnAll(values.Warnings...)
			if values.Incomplete != "" {
				err = errors.New(values.Incomplete)
			}
			return cmp.Or(g.Out.Object(cmd, values, append([]any{"plugin", values.Plugin}, valuePairs(&values)...)...), err)
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&plan, "plan", "", "one of its template's plans; needs a token that covers the whole template")
	flags.BoolVar(&removesPlan, "remove-plan", false, "return to the template's own limits and queue settings")
	flags.StringArrayVar(&f.config, "config", nil, "a config value, as KEY=VALUE; may be repeated")
	flags.StringArrayVar(&f.secrets, "secret", nil, "a secret: NAME for standard input, NAME=file:PATH or NAME=env:VARIABLE; may be repeated")
	flags.StringArrayVar(&f.removedConfig, "remove-config", nil, "config value to remove; may be repeated")
	flags.StringArrayVar(&f.removedSecrets, "remove-secret", nil, "secret to remove; may be repeated")
	flags.Var(cmdutil.DurationFlag{To: &req.Wait}, "wait", "how long to wait until no attempt has the old values")
	withoutVariables(cmd, "plan", "remove-plan", "config", "secret", "remove-config", "remove-secret")
	return cmd
}

// withoutVariables keeps variables that are meant for other commands, such as PARLEY_CONFIG and PARLEY_MAX, from setting these flags.
func withoutVariables(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		_ = cmd.Flags().SetAnnotation(name, cmdutil.NoVariable, []string{})
	}
}

func removals(names []string) map[string]*string {
	changes := map[string]*string{}
	for _, name := range names {
		changes[name] = nil
	}
	return changes
}

func (f *valueFlags) configChanges(out *term.Console) (map[string]*string, error) {
	changes := removals(f.removedConfig)
	for _, pair := range f.config {
		if !strings.Contains(pair, "=") {
			return nil, cmdutil.Usagef("--config takes KEY=VALUE, got %q; to remove a value, use --remove-config KEY", pair)
		}
		key, value, err := cmdutil.ConfigPair(out, pair)
		if err != nil {
			return nil, err
		}
		if _, isRepeated := changes[key]; isRepeated {
			return nil, cmdutil.Usagef("the config key %q is given twice; set or remove it once", key)
		}
		changes[key] = &value
	}
	return changes, nil
}

func (g commands) secretChanges(cmd *cobra.Command, f *valueFlags) (map[string]*string, error) {
	changes, hasReadInput := removals(f.removedSecrets), false
	for _, pair := range f.secrets {
		name, source, hasSource := strings.Cut(pair, "=")
		if _, isRepeated := changes[name]; isRepeated {
			return nil, cmdutil.Usagef("a secret is given twice; set or remove it once")
		}
		var value string
		var err error
		switch kind, place, _ := strings.Cut(source, ":"); {
		case !hasSource && hasReadInput:
			err = cmdutil.Usagef("only one secret can come from standard input; use NAME=file:PATH or NAME=env:VARIABLE for the others")
		case !hasSource:
			hasReadInput = true
			value, err = g.secretFromInput(cmd)
		case kind == "file" && place != "":
			value, err = secretFromFile(place)
		case kind == "env" && place != "":
			if value = g.Settings.Getenv(place); value == "" { // "env:$TOKEN" has put the secret in place of the name
				err = cmdutil.Usagef("the variable of the secret %s is not set or empty; export it, and write its name without $", name)
			}
		default:
			err = cmdutil.Usagef("a secret's value cannot be an argument, which other users and the shell's history would see; %s", secretSources)
		}
		if err != nil {
			return nil, err
		}
		changes[name] = &value
	}
	return changes, nil
}

func (g commands) secretFromInput(cmd *cobra.Command) (string, error) {
	if g.Out.OnTerminal() {
		return "", cmdutil.Usagef("the terminal would show the secret; %s", secretSources)
	}
	text, err := io.ReadAll(usertext.NewReader(io.LimitReader(cmd.InOrStdin(), maxSecretInput)))
	if err != nil {
		return "", cmdutil.Usagef("the secret cannot be read from standard input: %v", err)
	}
	return trimSecret(text, "standard input")
}

func secretFromFile(path string) (string, error) {
	text, err := config.ReadText(path, maxSecretInput)
	if err != nil {
		return "", cmdutil.Usagef("the secret cannot be read from %s: %v", path, err)
	}
	return trimSecret(text, "the file "+path)
}

func trimSecret(text []byte, source string) (string, error) {
	value := strings.TrimRight(string(text), "\r\n")
	if value == "" {
		return "", cmdutil.Usagef("%s is empty; %s", source, secretSources)
	}
	return value, nil
}

// valuePairs are the lines for a plugin's own values, of which v may be nil.
func valuePairs(v *api.PluginValues) (pairs []any) {
	if v == nil {
		return nil
	}
	if len(v.Plans) > 0 {
		pairs = append(pairs, "plan", cmp.Or(v.Plan, "none"))
	}
	for _, w := range v.Webhooks {
		if !w.IsOn {
			w.Path += " (off until the secret " + w.Secret + " is set)"
		}
		pairs = append(pairs, "webhook", w.Path)
	}
	for _, key := range slices.Sorted(maps.Keys(v.Config)) {
		pairs = append(pairs, "config", key+"="+v.Config[key])
	}
	return append(pairs, "secrets", cmp.Or(strings.Join(v.Secrets, ", "), "none"))
}

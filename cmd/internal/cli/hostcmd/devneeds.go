package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/pluginbuild"
)

// devSubscription is the subscription that dev gives each topic it creates, so that the author can see what was published.
const devSubscription = "dev"

// devQueue returns the queue for the plugin in dir: the folder's name, unless the manifest handles only other queues.
func devQueue(dir, name string) string {
	m, err := pluginbuild.Manifest(dir)
	if err != nil || m == nil || len(m.Queues) == 0 { // the build reports a bad manifest
		return name
	}
	for _, pattern := range m.Queues {
		if prefix, wildcard := strings.CutSuffix(pattern, "*"); pattern == name || wildcard && strings.HasPrefix(name, prefix) {
			return name
		}
	}
	queue := m.Queues[0]
	if prefix, wildcard := strings.CutSuffix(queue, "*"); wildcard {
		queue = prefix + name
	}
	return queue
}

// parseDevConfig reads the values of --config.
func parseDevConfig(out *term.Console, pairs []string) (map[string]string, error) {
	values := map[string]string{}
	for _, pair := range pairs {
		key, value, err := cmdutil.ConfigPair(out, pair)
		if err != nil {
			return nil, err
		}
		values[key] = value
	}
	return values, nil
}

// provide stands in for a config file under dev DIR. It grants p whatever the module's manifest asks for, takes each secret from the environment
// variable of its name, and creates the queues and topics that the plugin sends to.
func (d *developer) provide(ctx context.Context, p *config.Plugin, code []byte) error {
	m, err := manifest.Of(code)
	if err != nil {
		return err
	}
	p.Limits, p.Config, p.Capabilities, p.Confined, p.Secrets = config.Limits{}, d.values, nil, false, map[string]config.Secret{}
	if m == nil {
		return nil
	}
	if err := missingConfig(m, d.values); err != nil {
		return err
	}
	if err := m.Allow(p); err != nil {
		return err
	}
	p.Capabilities = nil
	for _, c := range m.Capabilities {
		if name, secret := strings.CutPrefix(c, string(guest.SecretOf)); secret {
			p.Secrets[name] = config.Secret{Variable: name}
		} else {
			p.Capabilities = append(p.Capabilities, c)
		}
	}
	return d.createTargets(ctx, p.Capabilities)
}

// missingConfig names the flags for all required keys that have no value.
func missingConfig(m *manifest.Manifest, values map[string]string) error {
	var flags []string
	for _, key := range slices.Sorted(maps.Keys(m.Config)) {
		setting := m.Config[key]
		if _, given := values[key]; given || !bool(setting.Required) {
			continue
		}
		flag := "--config " + key + "=VALUE"
		if setting.Description != "" {
			flag += " (" + setting.Description + ")"
		}
		flags = append(flags, flag)
	}
	if flags == nil {
		return nil
	}
	return cmdutil.Usagef("%s has required config: restart parley dev with %s", manifest.File, strings.Join(flags, ", "))
}

// createTargets creates the queues and topics that capabilities name, unless they exist. It warns once about each target that it cannot create.
func (d *developer) createTargets(ctx context.Context, capabilities []string) error {
	for _, c := range capabilities {
		kind, name, _ := strings.Cut(c, ":")
		var err error
		switch to := guest.Capability(kind + ":"); {
		case d.provided[c] || to != guest.ToQueue && to != guest.ToTopic && to != guest.ToService && to != guest.ToSignal:
		case to == guest.ToService || strings.HasSuffix(name, "*"):
			d.Out.Warn("dev creates no target for the capability " + c + ": define it with parley apply in another terminal, or run parley dev -f FILE")
		case slices.Contains(capabilities, string(guest.ToSignal)+name):
			err = d.createTarget(ctx, name, fmt.Sprintf("queues: [{name: %q, jobs: {}}]", name))
		case to == guest.ToTopic:
			err = d.createTarget(ctx, name, fmt.Sprintf("topics: [{name: %q, subscriptions: [{name: %s}]}]", name, devSubscription))
		default:
			err = d.createTarget(ctx, name, fmt.Sprintf("queues: [{name: %q}]", name))
		}
		if err != nil {
			return err
		}
		d.provided[c] = true
	}
	return nil
}

// createTarget applies the definition of a queue or topic, unless the name is taken.
func (d *developer) createTarget(ctx context.Context, name, definition string) error {
	a := admin.New(d.server.Client())
	if _, err := a.Queue(ctx, name); !errors.Is(err, broker.ErrUnknownEntity) {
		return err
	}
	f, err := config.Parse(manifest.File, []byte(definition))
	if err != nil {
		return err
	}
	defs, err := f.Resolve(ctx, inclient.Store(a.Client()))
	if err == nil {
		_, err = a.Apply(ctx, api.ApplyPlan{Definitions: defs})
	}
	return err
}

// generatedPlace matches the file and line in an error about the config file that dev DIR generates, which the author cannot open.
var generatedPlace = regexp.MustCompile(`^.*[/\\]dev:\d+: `)

// failureText explains why a build cannot run.
func (d *developer) failureText(err error) string {
	if d.configPath != "" {
		return textOf(err)
	}
	return generatedPlace.ReplaceAllString(textOf(err), "")
}

package deploy

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/templates"
	"parley/internal/text/english"
)

// denialRemedy returns the guest.Options.DenialRemedy of plugin i of f, for a module with the manifest m.
func denialRemedy(f *config.File, i int, m *manifest.Manifest) func(guest.Capability) string {
	entry, file := f.Plugins[i], f.Files()[0]
	place := fmt.Sprintf("plugin %s at %s:%d", entry.Name, file, f.Line("plugins", i))
	if info, err := os.Stat(file); err != nil || info.IsDir() { // parley dev DIR and embedding programs generate their config
		place = fmt.Sprintf("plugin %s in a config file", entry.Name)
	}
	return func(denied guest.Capability) string {
		var steps []string
		if m.Lists() && !requests(m, denied) {
			steps = append(steps, fmt.Sprintf("add %q to capabilities in its %s", denied, manifest.File))
		}
		switch line := grantingLine(&entry, denied); {
		case line == "":
		case strings.HasPrefix(line, "capabilities:") && len(entry.Capabilities) > 0: // dev --mock has changed the list, so it is not quoted
			steps = append(steps, fmt.Sprintf("add %q to the capabilities of %s", denied, place))
		default:
			steps = append(steps, fmt.Sprintf("give %s the line `%s`", place, line))
		}
		return strings.Join(steps, ", and ")
	}
}

func requests(m *manifest.Manifest, c guest.Capability) bool {
	requestsAnyOrigin := strings.HasPrefix(string(c), string(guest.ToHTTP)) && slices.Contains(m.Capabilities, manifest.AnyHTTP)
	return requestsAnyOrigin || manifest.Covers(m.Capabilities, c)
}

// grantingLine returns the line of a config entry that grants c, along with its other secrets if c is one, or "" if it has c already.
func grantingLine(entry *config.Plugin, c guest.Capability) string {
	name, isSecret := strings.CutPrefix(string(c), string(guest.SecretOf))
	_, hasSecret := entry.Secrets[name]
	switch {
	case isSecret && hasSecret, manifest.Covers(entry.Capabilities, c):
		return ""
	case isSecret:
		sources := []string{name + ": env:" + name}
		for other, source := range entry.Secrets {
			sources = append(sources, other+": "+source.String())
		}
		slices.Sort(sources)
		return "secrets: {" + strings.Join(sources, ", ") + "}"
	}
	return fmt.Sprintf("capabilities: [%q]", c)
}

// templateRemedy is denialRemedy for a template's plugin, whose author cannot see the config file.
func templateRemedy(t *templates.Template, plugin string) func(guest.Capability) string {
	return func(denied guest.Capability) string {
		remedy := "the template " + t.Entry().Name + " must grant it"
		if strings.HasPrefix(string(denied), string(guest.SecretOf)) {
			remedy = "set it with " + english.Command("plugin set %s", plugin)
		}
		return remedy + ", and a " + manifest.File + " that lists capabilities must list it"
	}
}

func withOwnValuesHint(err error, plugin string) error {
	if err == nil || errors.Is(err, broker.ErrUntrusted) {
		return err
	}
	return broker.ErrInvalid.With("%s (a config value or secret for this plugin alone is set with %s)", errorText(err), english.Command("plugin set %s", plugin))
}

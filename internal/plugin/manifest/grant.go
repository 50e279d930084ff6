package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/runner/outbound"
	"parley/internal/text/near"
)

// Grant compares the plugin's requests with what entry i of f's plugins grants. It returns the effective entry: with
// defaults filled in, and only the requested capabilities. The error names everything that is missing and the lines to
// add. spare are warnings about settings that this module does not read, which is no error since another version may.
// If m is nil, the config file alone decides.
func (m *Manifest) Grant(f *config.File, i int) (p config.Plugin, spare []string, err error) {
	p = f.Plugins[i]
	if m == nil {
		m = &Manifest{Name: p.Name}
	}
	if len(m.Queues) > 0 && !named(m.Queues, p.Queue) {
		return p, nil, f.Refuse(fmt.Errorf("plugin %s handles the queue %s, not %s: attach it to that queue, or add this queue to queues: in its %s",
			p.Name, strings.Join(m.Queues, " or "), p.Queue, File), "plugins", i, "queue")
	}
	if err := m.typesOf(f, p.Queue); err != nil {
		return p, nil, f.Refuse(err, "plugins", i, "queue")
	}
	spare = m.spareSecrets(&p)
	if missing, lines := m.missing(&p); len(missing) > 0 {
		return p, nil, f.Refuse(fmt.Errorf("plugin %s asks for %s, which the config file does not grant%s", p.Name, strings.Join(missing, ", "), grantAdvice(&p, lines)), "plugins", i)
	}
	all, unread, key, err := m.configure(p.Config)
	for _, key := range unread {
		known := slices.Sorted(maps.Keys(m.Config))
		spare = append(spare, fmt.Sprintf("config has %s, which plugin %s does not read; %s", key, p.Name, near.Hint(key, known, "it reads "+cmp.Or(strings.Join(known, ", "), "none"))))
	}
	if err != nil {
		at := []any{"plugins", i, "config"}
		if key != "" {
			at = append(at, key)
		}
		return p, nil, f.Refuse(err, at...)
	}
	p.Config = all
	if m.Capabilities != nil {
		p.Capabilities, p.Confined = m.capabilitiesWith(p.Capabilities), true
	}
	return p, spare, nil
}

func grantAdvice(p *config.Plugin, lines []string) string {
	switch {
	case len(lines) == 0:
		return ""
	case p.Template != "":
		return fmt.Sprintf("; add %s to the template %q, if all its plugins may have that", strings.Join(lines, ", "), p.Template)
	}
	return "; add " + strings.Join(lines, ", ")
}

// spareSecrets returns warnings about secrets that p grants but the plugin does not request.
func (m *Manifest) spareSecrets(p *config.Plugin) (spare []string) {
	if !m.Lists() { // it gets them all
		return nil
	}
	asked := m.secrets()
	for _, name := range slices.Sorted(maps.Keys(p.Secrets)) {
		if !slices.Contains(asked, name) {
			remedy := near.Hint(name, asked, fmt.Sprintf("add %s%s to capabilities: in its %s", guest.SecretOf, name, File))
			spare = append(spare, fmt.Sprintf("secrets has %s, which plugin %s does not ask for; %s", name, p.Name, remedy))
		}
	}
	return spare
}

// missing returns what the plugin requests and p does not grant, and the config lines that would grant it. It fills in
// p's limits from the requested ones.
func (m *Manifest) missing(p *config.Plugin) (missing, lines []string) {
	granted := slices.Clone(p.Capabilities)
	secrets := maps.Collect(maps.All(p.Secrets)) // never nil
	for _, c := range m.Capabilities {
		name, secret := strings.CutPrefix(c, string(guest.SecretOf))
		_, there := p.Secrets[name]
		switch {
		case secret && there, Covers(p.Capabilities, guest.Capability(c)), c == AnyHTTP && slices.ContainsFunc(p.Capabilities, isHTTPGrant):
			continue
		case c == AnyHTTP:
			suggested := append(grantsFor(p.Config), string(guest.ToHTTP)+"https://HOST")
			granted = append(granted, suggested[0])
		case secret:
			secrets[name] = config.Secret{Variable: name}
		default:
			granted = append(granted, c)
		}
		missing = append(missing, c)
	}
	if len(granted) > len(p.Capabilities) {
		granted = slices.DeleteFunc(granted, func(c string) bool { // a template must not list what each of its plugins has for itself
			return p.Template != "" && (c == string(guest.ToQueue)+p.Name || c == string(guest.ToSignal)+p.Name)
		})
		lines = append(lines, "capabilities: ["+strings.Join(granted, ", ")+"]")
	}
	if len(secrets) > len(p.Secrets) && p.Template == "" { // there, every plugin would get it
		lines = append(lines, "secrets: {"+joined(secrets)+"}")
	}
	more := fit(&m.Limits, &p.Limits)
	for _, key := range slices.Sorted(maps.Keys(more)) {
		missing = append(missing, fmt.Sprintf("a limit of %s for %s", more[key], key))
	}
	if len(more) > 0 {
		lines = append(lines, "limits: {"+joined(more)+"}")
	}
	return missing, lines
}

// joined formats values as a one-line YAML mapping.
func joined[V any](values map[string]V) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, fmt.Sprintf("%s: %v", key, values[key]))
	}
	return strings.Join(pairs, ", ")
}

// fit sets each unset limit to the requested value if the default covers that. It returns, by name, the requests that
// exceed the effective limits.
func fit(asked, limits *config.Limits) (more map[string]string) {
	more, standard := map[string]string{}, guest.DefaultLimits
	fitOne(more, "memory", asked.Memory, &limits.Memory, config.Size(standard.Memory))
	fitOne(more, "time", asked.Time, &limits.Time, config.Duration(standard.Time))
	fitOne(more, "fuel", asked.Fuel, &limits.Fuel, int(standard.Fuel))
	fitOne(more, "output", asked.Output, &limits.Output, config.Size(standard.Output))
	fitOne(more, "reply", asked.Reply, &limits.Reply, config.Size(standard.Reply))
	fitOne(more, "effects", asked.Effects, &limits.Effects, standard.Effects)
	fitOne(more, "effect_bytes", asked.EffectBytes, &limits.EffectBytes, config.Size(standard.EffectBytes))
	fitOne(more, "host_calls", asked.HostCalls, &limits.HostCalls, standard.HostCalls)
	fitOne(more, "tmp_bytes", asked.TmpBytes, &limits.TmpBytes, config.Size(standard.TmpBytes))
	fitOne(more, "tmp_files", asked.TmpFiles, &limits.TmpFiles, standard.TmpFiles)
	calls := new(outbound.PluginRules(nil, outbound.Limits{})).Effective()
	fitOne(more, "http_calls", asked.HTTPCalls, &limits.HTTPCalls, calls.Calls)
	fitOne(more, "http_open", asked.HTTPOpen, &limits.HTTPOpen, calls.Open)
	fitOne(more, "http_request", asked.HTTPRequest, &limits.HTTPRequest, config.Size(calls.Request))
	fitOne(more, "http_response", asked.HTTPResponse, &limits.HTTPResponse, config.Size(calls.Response))
	fitOne(more, "http_time", asked.HTTPTime, &limits.HTTPTime, config.Duration(calls.Time))
	return more
}

// fitOne is fit for one limit. standard is its default; 0 means unlimited.
func fitOne[T ~int | ~int64](more map[string]string, key string, asked *T, limit **T, standard T) {
	switch {
	case asked == nil:
	case *limit == nil && (standard == 0 || *asked <= standard):
		*limit = asked
	case *limit == nil || **limit < *asked:
		more[key] = fmt.Sprint(*asked)
	}
}

// typesOf rejects a queue if one of f's contracts brings it message types that the plugin does not handle.
func (m *Manifest) typesOf(f *config.File, queue string) error {
	if len(m.Types) == 0 {
		return nil
	}
	for _, s := range f.Services {
		for _, c := range f.Contracts {
			if s.Queue != queue || !slices.Contains(s.Contracts, c.Name) {
				continue
			}
			for _, t := range slices.Sorted(maps.Keys(c.Messages)) {
				if c.Messages[t] != string(broker.ByTarget) && !named(m.Types, t) {
					return fmt.Errorf("plugin %s does not handle the message type %s, which contract %s brings to %s: add it to types: of its %s", m.Name, t, c.Name, queue, File)
				}
			}
		}
	}
	return nil
}

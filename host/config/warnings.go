package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/broker/cronspec"
	"parley/broker/filter"
	"parley/broker/near"
)

// Warnings describes what the file says that is valid but probably a mistake. Each begins with the file and the line.
func (f *File) Warnings() (warnings []string) {
	if f.remoteWarnings != nil {
		return slices.Clone(f.remoteWarnings)
	}
	fairness := func(key string, at ...any) {
		if text := f.lintFairnessKey(key); text != "" {
			warnings = append(warnings, fmt.Sprintf("%s:%d: %s", f.name, f.line(append(at, "fairness", "key")...), text))
		}
	}
	for i := range f.Queues {
		fairness(f.Queues[i].Fairness.Key, "queues", i)
	}
	for i := range f.Plugins {
		warnings = append(warnings, f.unexpandedVariables(i)...)
		if !slices.Contains([]string{"", "UTC", "Etc/UTC"}, f.Plugins[i].Env["TZ"]) {
			warnings = append(warnings, fmt.Sprintf("%s:%d: TZ does not change a plugin's local time, which is UTC; pass the zone to time.LoadLocation, or as the timeZone of Intl",
				f.name, f.line("plugins", i, "env", "TZ")))
		}
	}
	for i, s := range f.Schedules {
		if text := cronspec.Warning(s.Cron); text != "" {
			warnings = append(warnings, fmt.Sprintf("%s:%d: %s", f.name, f.line("schedules", i, "cron"), text))
		}
	}
	for i, w := range f.Webhooks {
		if w.Signal != nil && w.Events == nil && w.hasEvents() {
			warnings = append(warnings, fmt.Sprintf("%s:%d: every event of webhook %s becomes the signal %q, a failure too; list the right ones under events",
				f.name, f.line("webhooks", i, "signal"), w.Name, w.Signal.Name))
		}
		if slices.ContainsFunc(f.Queues, func(q Queue) bool { return q.Name == w.Queue && q.settings(false).RequiresSession }) {
			warnings = append(warnings, fmt.Sprintf("%s:%d: queue %q has requires_session, and webhook %s sets no session, so every delivery gets 422; use another queue",
				f.name, f.line("webhooks", i, "queue"), w.Queue, w.Name))
		}
	}
	for i, t := range f.Topics {
		for j, s := range t.Subscriptions {
			fairness(s.Fairness.Key, "topics", i, "subscriptions", j)
			for k, r := range s.Rules {
				at := []any{"topics", i, "subscriptions", j, "rules", k}
				node := func(path ...any) *yaml.Node { return f.node(slices.Concat(at, path)) }
				r.lint(node, func(key, text string) {
					warnings = append(warnings, fmt.Sprintf("%s:%d: rule %q: %s", f.name, f.line(append(at, key)...), r.Name, text))
				})
			}
		}
	}
	return slices.Concat(warnings, f.slips, f.templateWarnings())
}

// lintFairnessKey describes why messages from HTTP would lack the property key, or returns "". Fairness compares names case-sensitively.
func (f *File) lintFairnessKey(key string) string {
	const consequence = "; messages without the property share one key"
	kept := false
	for _, w := range f.Webhooks {
		for _, header := range w.KeepHeaders {
			if header != key && strings.EqualFold(header, key) {
				return fmt.Sprintf("webhook %s keeps the header as %q, which is not the fairness key %q: spell both alike%s", w.Name, header, key, consequence)
			}
			kept = kept || header == key
		}
	}
	if lower := strings.ToLower(key); lower != key && !kept {
		return fmt.Sprintf("the header Parley-Property-%s sets the property %q, which is not the fairness key %[1]q: use a lower-case key, or send it in Parley-Properties%[3]s",
			key, lower, consequence)
	}
	return ""
}

// node returns the value that path leads to, or nil.
func (d Document) node(path []any) *yaml.Node {
	n := d.root
	for i := 0; n != nil && i < len(path); i++ {
		n = child(n, path[i])
	}
	return n
}

// lint reports the warnings of a rule, each with its key. node finds what the file has under the rule.
func (r Rule) lint(node func(path ...any) *yaml.Node, warn func(key, text string)) {
	defined := r.rule()
	compiled, err := filter.Compile(defined)
	if err != nil {
		return // Parse has rejected it
	}
	for _, key := range []string{"sql", "correlation"} {
		if node(key) != nil && defined.SQL == "" && len(defined.Correlation) == 0 {
			warn(key, key+" is empty, so the rule selects every message; write a condition, or remove the key if that is intended")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Correlation)) {
		if n := node("correlation", name); n != nil && (n.Tag != "!!str" || isBareTimestamp(n)) && n.Kind == yaml.ScalarNode && r.Correlation[name].Type == broker.PropertyText {
			warn("correlation", fmt.Sprintf("%s is compared with the string %q; put it in quotes, or write true, false, a decimal number or a full timestamp", name, r.Correlation[name].Text))
		}
	}
	for _, finding := range compiled.Filter.Lint() {
		warn("sql", explain(finding))
	}
	if compiled.Action != nil {
		for _, finding := range compiled.Action.Lint() {
			warn("action", explain(finding))
		}
	}
	for _, p := range defined.Parameters {
		if !strings.Contains(r.SQL+" "+r.Action, "@"+p.Name) {
			warn("parameters", "@"+p.Name+" is not used; use it in sql or action, or remove it")
		}
	}
}

func explain(f filter.Finding) string {
	if f.Unknown == "" {
		return f.Text
	}
	names := filter.SystemNames()
	return f.Text + "; " + near.Hint(f.Unknown, names, "the system properties are "+strings.Join(names, ", "))
}

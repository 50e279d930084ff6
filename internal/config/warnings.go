package config

import (
	"fmt"
	"slices"
	"strings"
)

// Warnings describes what the file says that may be a mistake. Each begins with the file and the line. What is known to give another
// result than it seems to is no warning: Parse rejects it.
func (f *File) Warnings() (warnings []string) {
	if f.remoteWarnings != nil {
		return slices.Clone(f.remoteWarnings)
	}
	for i := range f.Queues {
		warnings = append(warnings, f.fairnessKeyWarnings(f.Queues[i].Fairness.Key, "queues", i)...)
	}
	for i, t := range f.Topics {
		for j, s := range t.Subscriptions {
			warnings = append(warnings, f.fairnessKeyWarnings(s.Fairness.Key, "topics", i, "subscriptions", j)...)
			for k, r := range s.Rules {
				warnings = append(warnings, f.parameterWarnings(r, "topics", i, "subscriptions", j, "rules", k)...)
			}
		}
	}
	return append(warnings, f.slips...)
}

// fairnessKeyWarnings describes why messages from HTTP may lack the property key. Fairness compares names case-sensitively.
func (f *File) fairnessKeyWarnings(key string, at ...any) []string {
	lower := strings.ToLower(key)
	if lower == key || slices.ContainsFunc(f.Webhooks, func(w Webhook) bool { return slices.Contains(w.KeepHeaders, key) }) {
		return nil
	}
	return []string{fmt.Sprintf("%s:%d: the header Parley-Property-%s sets the property %q, which is not the fairness key %[3]q: "+
		"use a lower-case key, or send it in Parley-Properties; messages without the property share one key", f.name, f.Line(append(at, "fairness", "key")...), key, lower)}
}

func (f *File) parameterWarnings(r Rule, at ...any) (warnings []string) {
	for _, p := range r.rule().Parameters {
		if !strings.Contains(r.SQL+" "+r.Action, "@"+p.Name) {
			warnings = append(warnings, fmt.Sprintf("%s:%d: rule %q: @%s is not used; use it in sql or action, or remove it", f.name, f.Line(append(at, "parameters")...), r.Name, p.Name))
		}
	}
	return warnings
}

package catalog

import (
	"slices"
	"sort"
	"strings"
	"sync"

	"parley/broker"
)

// HasTemplates reports whether the namespace has a plugin template.
func (d *Known) HasTemplates() bool { return len(d.templates) > 0 }

// Templates are the plugin templates, sorted by name.
func (d *Known) Templates() []broker.PluginTemplate { return byName(d.templates) }

// TemplateFor returns the template whose pattern matches a name.
func (d *Known) TemplateFor(name string) (broker.PluginTemplate, bool) {
	for _, t := range d.templates {
		if t.Matches(name) {
			return t, true
		}
	}
	return broker.PluginTemplate{}, false
}

// IsPlugin reports whether a queue is that of a template's plugin.
func (d *Known) IsPlugin(queue string) bool { return d.queues.of(queue).IsPlugin }

// PluginsOf returns the plugins that a template matches, sorted. The zero template matches all. The caller must not change them.
func (d *Known) PluginsOf(t broker.PluginTemplate) []string {
	first, _ := slices.BinarySearch(d.plugins, strings.TrimSuffix(t.Name, "*"))
	rest := d.plugins[first:]
	return slices.Clip(rest[:sort.Search(len(rest), func(i int) bool { return !t.Matches(rest[i]) })])
}

// Rotation lets a periodic task visit the queues of templates' plugins at a fixed rate, however many there are.
type Rotation struct {
	mu   sync.Mutex // guards next
	next string
}

// Next returns up to count plugins, and begins again after the last. The caller must not change them.
func (r *Rotation) Next(known *Known, count int) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, _ := slices.BinarySearch(known.plugins, r.next)
	rest := known.plugins[first:]
	if r.next = ""; len(rest) > count {
		r.next, rest = rest[count], rest[:count]
	}
	return slices.Clip(rest)
}

// PlanOf returns the plan of a template's plugin, or "".
func (d *Known) PlanOf(plugin string) string { return d.queues.of(plugin).Plan }

package broker

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// PluginTemplate lets a deploy create a plugin, and a queue of the same name. What such a plugin may do is in the config file of each host.
type PluginTemplate struct {
	Name        string        // a prefix followed by *
	MaxPlugins  int           // how many it may have
	ModuleBytes int           // of all stored versions of one plugin
	Queue       QueueSettings // without a name

	Plans map[string]PluginPlan `json:",omitempty"`
}

// PluginPlan is what a plugin on that plan has in place of its template's values.
type PluginPlan struct {
	ModuleBytes   int
	Queue         QueueSettings
	HasStatedSize bool `json:",omitempty"` // no webhook changes its max_message_size
}

// OnPlan returns t with the values of a plan, and whether it has that plan. The plan "" is the template itself.
func (t PluginTemplate) OnPlan(name string) (PluginTemplate, bool) {
	plan, found := t.Plans[name]
	if found {
		t.ModuleBytes, t.Queue = plan.ModuleBytes, plan.Queue
	}
	return t, found || name == ""
}

// PlanNames returns the names of its plans, sorted.
func (t PluginTemplate) PlanNames() []string { return slices.Sorted(maps.Keys(t.Plans)) }

// Matches reports whether name begins with the template's prefix.
func (t PluginTemplate) Matches(name string) bool {
	return strings.HasPrefix(name, strings.TrimSuffix(t.Name, "*"))
}

// Ref implements Definition.
func (t PluginTemplate) Ref() Ref { return Ref{KindPluginTemplate, t.Name} }

// Uses implements Definition.
func (t PluginTemplate) Uses() []Ref { return nil }

// Words implements Definition.
func (t PluginTemplate) Words() []Setting {
	words := []Setting{{"max_plugins", strconv.Itoa(t.MaxPlugins)}, {"module_bytes", sizeText(t.ModuleBytes)}}
	words = append(words, under("queue", t.Queue.Words())...)
	base := words
	for _, name := range t.PlanNames() {
		own := under("queue", t.Plans[name].Queue.Words())
		own = slices.DeleteFunc(own, func(s Setting) bool { return slices.Contains(base, s) })
		for i := range own {
			own[i].Value = cmp.Or(own[i].Value, "none") // an empty value would read as the template's
		}
		words = append(words, under("plans."+name, append(own, Setting{"module_bytes", sizeText(t.Plans[name].ModuleBytes)}))...)
	}
	return words
}

func under(key string, words []Setting) []Setting {
	for i := range words {
		words[i].Key = key + "." + words[i].Key
	}
	return words
}

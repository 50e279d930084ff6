package broker

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// PropertyPlugin names the template's plugin that sent a message. No other sender can set it.
const PropertyPlugin = "parley.plugin"

// MaxPluginTemplates is how many templates a namespace or a config file can have.
const MaxPluginTemplates = 1000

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
			own[i].Value = orNone(own[i].Value) // an empty value would read as the template's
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

var templateName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,31}\*$`)

var planName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,31}$`)

func (t PluginTemplate) check() error {
	err := t.checkValues()
	for _, name := range t.PlanNames() {
		switch planned, _ := t.OnPlan(name); {
		case err != nil:
		case !planName.MatchString(name):
			err = ErrName.With("the name of a plan has 1 to 32 letters, digits and _ -; got %.80q", name)
		case planned.Queue.RequiresSession != t.Queue.RequiresSession || planned.Queue.Jobs.On() != t.Queue.Jobs.On():
			err = ErrInvalid.With("plan %s cannot turn jobs or requires_session on or off, since a plugin keeps its queue when its plan changes; set that in the template", name)
		default:
			err = planned.checkValues()
		}
	}
	return err
}

func (t PluginTemplate) checkValues() error {
	q := t.Queue
	switch q.Name = strings.TrimSuffix(t.Name, "*") + "NAME"; {
	case !templateName.MatchString(t.Name):
		return ErrName.With("the name of a plugin template is a prefix of 1 to 32 letters, digits and . _ - followed by *, such as tenant-*; got %.80q", t.Name)
	case t.MaxPlugins < 1 || t.ModuleBytes < 1 || q.MaxSize < 1:
		return ErrInvalid.With("plugin template %q: max_plugins, module_bytes and its queue's max_size must be at least 1", t.Name)
	case q.Said != "":
		return ErrInvalid.With("plugin template %q: its queue cannot have a status; pause one plugin with parley queue disable", t.Name)
	case q.ForwardTo != "" || q.ForwardDeadTo != "" || q.Topic != nil || q.Subscription != nil:
		return ErrInvalid.With("plugin template %q: its queue cannot forward, since a forwarded message would not name its plugin; remove that key", t.Name)
	}
	return CheckQueueSettings(&q)
}

// OwnValues is what a template's plugin has besides its versions.
type OwnValues struct {
	// Stamp is new after each change of Plan, Config or Secrets, and in a later plugin of the same name. A host reloads a plugin whose stamp has changed.
	Stamp   string            `json:"stamp"`
	Plan    string            `json:"plan,omitempty"` // "": the template's own values apply
	Config  map[string]string `json:"config,omitempty"`
	Secrets map[string][]byte `json:"secrets,omitempty"` // encrypted with the template's secret_key
	// Deleting says that its deletion has begun. Hosts unload it, and it takes no deploy.
	Deleting bool `json:"deleting,omitempty"`
}

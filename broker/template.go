package broker

import (
	"regexp"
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
}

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
	return append(words, under("queue", t.Queue.Words())...)
}

func under(key string, words []Setting) []Setting {
	for i := range words {
		words[i].Key = key + "." + words[i].Key
	}
	return words
}

var templateName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,31}\*$`)

func (t PluginTemplate) check() error {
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
	// Stamp is new after each change of Config or Secrets, and in a later plugin of the same name. A host reloads a plugin whose stamp has changed.
	Stamp   string            `json:"stamp"`
	Config  map[string]string `json:"config,omitempty"`
	Secrets map[string][]byte `json:"secrets,omitempty"` // encrypted with the template's secret_key
	// Deleting says that its deletion has begun. Hosts unload it, and it takes no deploy.
	Deleting bool `json:"deleting,omitempty"`
}

package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"

	"parley/broker"
)

// Bounds of a document from another machine. They are below those of a file, because decoding it takes a host's memory.
const (
	maxRemoteMarks   = 200_000
	maxRemoteEntries = 25_000
)

// ParseEntities is Parse for a document from another machine. The result has broker entities only, and no key that would make this
// process read a file or a variable, or fetch a URL: a host's own keys are checked, dropped and named in Warnings, and schemas are rejected.
// name prefixes errors, and identifies a document without a name key.
// The overrides of e apply if the document has environments.
func (e Environment) ParseEntities(name string, data []byte) (*File, error) {
	if len(data) > MaxFileBytes {
		return nil, broker.ErrInvalid.With("%s is larger than %v", name, Size(MaxFileBytes))
	}
	d, err := read(name, data, maxRemoteMarks)
	if err != nil {
		return nil, err
	}
	if d.root != nil && listEntries(d.root) > maxRemoteEntries {
		return nil, broker.ErrInvalid.With("%s has more than %d list entries; split it, or use parley apply", name, maxRemoteEntries)
	}
	f := &File{Document: d, Environment: string(e), remote: true}
	if err := f.decode(); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(f.MessageTypes, func(t MessageType) bool { return len(t.Schemas) > 0 }); i >= 0 {
		err := errors.New("schemas names files, which a remote apply never reads; apply this message type with parley apply")
		return nil, f.Refuse(err, "message_types", i, "schemas")
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	f.dropHostKeys()
	return f, nil
}

// dropHostKeys removes what only a host's own config file can set. The warnings and sizes that depend on it are kept.
func (f *File) dropHostKeys() {
	warnings := f.Warnings()
	for _, k := range []struct {
		key      string
		isStated bool
		remedy   string
	}{
		{"host", !reflect.ValueOf(f.Host).IsZero(), "to change it, edit that file and restart the host"},
		{"plugins", len(f.Plugins) > 0, "parley plugin deploy replaces a plugin's code; for its other settings, edit that file"},
		{"webhooks", len(f.Webhooks) > 0, "to change them, edit that file"},
		{"databases", len(f.Databases) > 0, "to change them, edit that file and restart the host"},
	} {
		if k.isStated {
			warnings = append(warnings, fmt.Sprintf("%s:%d: the key %s is not applied, because a host reads it only from its own config file; %s", f.name, f.Line(k.key), k.key, k.remedy))
		}
	}
	f.remoteDeliverySizes = f.deliverySizes()
	for i, t := range f.PluginTemplates {
		f.PluginTemplates[i] = PluginTemplate{Plugin: Plugin{Name: t.Name}, Queue: t.Queue, MaxPlugins: t.MaxPlugins, ModuleBytes: t.ModuleBytes, Plans: t.appliedPlans()}
		if !reflect.DeepEqual(t, f.PluginTemplates[i]) {
			warnings = append(warnings, fmt.Sprintf("%s:%d: only queue, max_plugins and module_bytes of a template and its plans are applied, because a host reads the rest "+
				"from its own config file; to change that, edit that file", f.name, f.Line(templatesKey, i)))
		}
	}
	f.Host, f.Plugins, f.Webhooks, f.Databases, f.remoteWarnings = Host{}, nil, nil, nil, warnings
}

// listEntries counts the entries of all lists, with aliases expanded. checkExtent has bounded that work.
func listEntries(n *yaml.Node) (entries int) {
	switch n.Kind {
	case yaml.AliasNode:
		return listEntries(n.Alias)
	case yaml.SequenceNode:
		entries = len(n.Content)
	}
	for _, child := range n.Content {
		entries += listEntries(child)
	}
	return entries
}

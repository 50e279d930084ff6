package config

import (
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// noteBlank keeps the error for the first key without a value, which is what a template tool leaves of an unset variable. Only a field with the tag
// ifblank has one: the tag says which safeguard the absence of the key turns off, or which scope it widens. "" is the way to say "none" on purpose.
// The tag ifempty is for a key that selects a target, where "" is a slip too.
func (d *decoder) noteBlank(p pair, field reflect.StructField) {
	value, consequence := unaliased(p.value), field.Tag.Get("ifblank")
	isBlank := value.Tag == "!!null" && (value.Value == "" || field.Type.Kind() != reflect.String) // a string may be the word null
	if ifEmpty := field.Tag.Get("ifempty"); ifEmpty != "" {
		isBlank, consequence = isBlank || value.Kind == yaml.ScalarNode && strings.TrimSpace(value.Value) == "", ifEmpty
	}
	if isBlank && consequence != "" && d.blank == nil {
		d.blank = d.wrong(p.key, "%s is blank, so %s; give it a value, or remove the key if that is intended", p.name, consequence)
	}
}

// CheckPrune rejects a prune by a file without a name, since another file may have had its path, and one that a damaged file would cause,
// such as one that a failed command has left empty. Queues, topics, subscriptions and
// templates are not removed by a list that is blank, nor by a file without entities unless it says queues: []. preview returns what the prune would change.
func (f *File) CheckPrune(known *broker.Definitions, preview func() ([]api.Change, error)) error {
	const teardown = "%s defines no entities, so a prune would remove %s; restore the file, or write queues: [] if that is intended"
	if f.Name == "" {
		return broker.ErrInvalid.With("a prune needs the key name, which says whose earlier definitions may be removed; give %s a name that no other file has", f.name)
	}
	lists := *f
	lists.StorageFormat = nil
	if lists.Empty() {
		return broker.ErrInvalid.With(teardown, f.name, "all that it defined earlier")
	}
	changes, err := preview()
	if err != nil {
		return err
	}
	entities := len(f.MessageTypes) + len(f.Contracts) + len(f.Queues) + len(f.Topics) + len(f.Services) + len(f.Priorities) + len(f.Notify) +
		len(f.Schedules) + len(f.PluginTemplates)
	isTopic := map[string]bool{}
	for i := range known.Queues {
		isTopic[known.Queues[i].Name] = known.Queues[i].Topic != nil
	}
	for _, change := range changes {
		removed := broker.Ref{Kind: broker.EntityKind(change.Kind), Name: change.Name}
		if change.Action != model.ActionRemove || removed.Kind != broker.KindQueue && removed.Kind != broker.KindPluginTemplate {
			continue
		}
		path := f.listOf(removed, isTopic[removed.Name])
		switch list := f.node(path); {
		case list != nil && unaliased(list).Tag == "!!null":
			return refuse(f.name, f.Line(path...), "%s is blank, so a prune would remove %s; restore the list, or write %[1]s: [] if that is intended", path[len(path)-1], removed)
		case list == nil && entities == 0 && f.Queues == nil:
			return broker.ErrInvalid.With(teardown, f.name, removed)
		}
	}
	return nil
}

// listOf returns the path of the list that would define a template, queue, topic or subscription.
func (f *File) listOf(r broker.Ref, isTopic bool) []any {
	topic, _, isSubscription := broker.SplitSubscription(r.Name)
	switch i := slices.IndexFunc(f.Topics, func(t Topic) bool { return t.Name == topic }); {
	case r.Kind == broker.KindPluginTemplate:
		return []any{templatesKey}
	case isSubscription && i >= 0:
		return []any{"topics", i, "subscriptions"}
	case isSubscription || isTopic:
		return []any{"topics"}
	}
	return []any{"queues"}
}

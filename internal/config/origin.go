package config

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"reflect"

	"parley/broker"
)

// origin identifies the file among those that define entities in a namespace. types are its message types, with their schemas.
func (f *File) origin(types []broker.MessageType) broker.Origin {
	o := broker.Origin{Source: f.path(), Digest: f.digest(types), NameOnly: f.nameOnlyEntries(), IsNamed: f.Name != ""}
	o.DeliverySizes, o.StatedSizes = f.deliverySizes(), f.statedSizes()
	switch {
	case f.remote:
		o.Source, o.Relayed = cmp.Or(f.Name, f.name), true
	case f.Name != "":
		o.Source, o.Was = f.Name, f.path()
	}
	return o
}

// digest covers only the keys that the file states, so that it stays the same in a release with more keys or other defaults.
func (f *File) digest(types []broker.MessageType) string {
	stated := []any{f.Revision, types, f.Contracts, f.Queues, f.Topics, f.Services, f.Priorities, f.Notify, f.Schedules, f.deliverySizes()}
	for i := range f.PluginTemplates {
		t := &f.PluginTemplates[i]
		stated = append(stated, t.Name, t.Queue, t.MaxPlugins, t.ModuleBytes)
		if len(t.Plans) > 0 {
			stated = append(stated, t.appliedPlans())
		}
	}
	hash := sha256.New()
	if err := json.MarshalWrite(hash, stated, json.Deterministic(true), json.OmitZeroStructFields(true)); err != nil {
		return ""
	}
	return hex.EncodeToString(hash.Sum(nil)[:12])
}

// nameOnlyEntries returns the queues and topics without settings, and those subscriptions of such topics.
func (f *File) nameOnlyEntries() (names []string) {
	for _, q := range f.Queues {
		if reflect.DeepEqual(q, Queue{Name: q.Name}) {
			names = append(names, q.Name)
		}
	}
	for _, t := range f.Topics {
		if !reflect.DeepEqual(t, Topic{Name: t.Name, Subscriptions: t.Subscriptions}) {
			continue
		}
		names = append(names, t.Name)
		for _, s := range t.Subscriptions {
			if reflect.DeepEqual(s, Subscription{Queue: Queue{Name: s.Name}}) {
				names = append(names, broker.FormatSubscriptionPath(t.Name, s.Name))
			}
		}
	}
	return names
}

package config

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/internal/text/near"
)

// lists are the lists of the file by the kind of definition that each holds.
var lists = map[broker.EntityKind]string{
	broker.KindMessageType: "message_types", broker.KindContract: "contracts", broker.KindQueue: "queues", broker.KindService: "services",
	broker.KindPriority: "priorities", broker.KindNotification: "event_notifications", broker.KindSchedule: "schedules",
}

// CheckUses rejects references to definitions that are neither in defs, the file's own, nor in known. The error names
// the line.
func (f *File) CheckUses(defs, known *broker.Definitions) error {
	there, names := map[broker.Ref]bool{}, map[broker.EntityKind][]string{}
	for _, d := range append(known.All(), defs.All()...) {
		r := d.Ref()
		there[r], names[r.Kind] = true, append(names[r.Kind], r.Name)
	}
	index := map[broker.EntityKind]int{}
	for _, d := range defs.All() {
		r := d.Ref()
		i := index[r.Kind]
		index[r.Kind]++
		for _, use := range d.Uses() {
			if !there[use] {
				err := fmt.Errorf("%s refers to %s, which is neither in this file nor in the namespace; %s", r, use, near.Hint(use.Name, names[use.Kind], "define it in the file"))
				return f.Refuse(err, append([]any{lists[r.Kind], i}, keyOf(d, use)...)...)
			}
		}
	}
	return nil
}

// keyOf returns the path of the key in d that refers to use.
func keyOf(d broker.Definition, use broker.Ref) []any {
	for _, s := range d.Words() {
		if s.Value == use.Name {
			return []any{s.Key}
		}
		if list, name, ok := strings.Cut(s.Key, "."); ok && name == use.Name {
			return []any{list, name}
		}
	}
	return []any{lists[use.Kind]}
}

package filter

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// Message is what rules see of a message. The zero Message has no properties. Once filled, it may be evaluated by many rules concurrently, but
// must not be modified meanwhile.
type Message struct {
	system [systems]Value
	user   []property                           // by key, then by name
	body   func() (map[string]bodyValue, error) // see SetBody
	azure  bool                                 // see UseAzureDialect
	strict bool                                 // see CompareStrictly
	acting bool                                 // an action is changing it
}

// property is a user property, set by the sender.
type property struct {
	key, name string // key is the name in lower case, since rules are case-insensitive
	value     Value
}

// Set adds a user property, or replaces the one with exactly that name. The missing (zero) Value removes it.
func (m *Message) Set(name string, v Value) {
	at, found := slices.BinarySearchFunc(m.user, property{key: strings.ToLower(name), name: name}, func(a, b property) int {
		return cmp.Or(strings.Compare(a.key, b.key), strings.Compare(a.name, b.name))
	})
	switch {
	case found && v.kind == KindMissing:
		m.user = slices.Delete(m.user, at, at+1)
	case found:
		m.user[at].value = v
	case v.kind != KindMissing:
		m.user = slices.Insert(m.user, at, property{strings.ToLower(name), name, v})
	}
}

// CompareStrictly makes common mistakes fail instead of not matching: text without single quotes, and a name without its brackets.
func (m *Message) CompareStrictly() { m.strict = true }

// SetSystem sets a system property. v must have the type documented at the constant s.
func (m *Message) SetSystem(s System, v Value) { m.system[s] = v }

// Get returns the user property with exactly that name, or else the first that differs only in case, or else the missing Value.
func (m *Message) Get(name string) Value {
	if p := m.find(strings.ToLower(name), name); p != nil {
		return p.value
	}
	return Value{}
}

// System is a system property; null when the message does not have it.
func (m *Message) System(s System) Value {
	if v := m.system[s]; v.kind != KindMissing {
		return v
	}
	return Null()
}

// All yields the user properties under their original names, sorted case-insensitively.
func (m *Message) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for _, p := range m.user {
			if !yield(p.name, p.value) {
				return
			}
		}
	}
}

func (m *Message) find(key, name string) *property {
	low, high := 0, len(m.user)
	for low < high {
		if middle := (low + high) / 2; m.user[middle].key < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == len(m.user) || m.user[low].key != key {
		return nil
	}
	for i := low; i < len(m.user) && m.user[i].key == key; i++ {
		if m.user[i].name == name {
			return &m.user[i]
		}
	}
	return &m.user[low]
}

// clone is a copy that can be changed without the original.
func (m *Message) clone() *Message {
	return &Message{system: m.system, user: slices.Clone(m.user), body: m.body, azure: m.azure}
}

// remove deletes all properties whose lower-case name is key.
func (m *Message) remove(key string) {
	m.user = slices.DeleteFunc(m.user, func(p property) bool { return p.key == key })
}

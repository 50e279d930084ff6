package model

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/broker"
)

// names are all that take the name of something.
var names = map[string]func(string) error{
	"queue":        CheckQueueName,
	"service":      CheckServiceName,
	"message type": func(s string) error { return CheckTypeName("message type", s) },
	"namespace":    CheckNamespace,
	"property": func(s string) error {
		return CheckOutgoing(&broker.Outgoing{Properties: map[string]string{s: "v"}}, 1000)
	},
	"contract's type": func(s string) error {
		return CheckDefinitions(&broker.Definitions{Contracts: []broker.Contract{{Name: "c", Messages: map[string]broker.Direction{s: broker.ByAny}}}})
	},
	"priority": func(s string) error {
		return CheckDefinitions(&broker.Definitions{Priorities: []broker.PriorityRule{{Name: s, Level: 1}}})
	},
	"schedule": func(s string) error {
		return CheckDefinitions(&broker.Definitions{Schedules: []broker.Schedule{{Name: s, To: "//s"}}})
	},
	"type sent": func(s string) error { return CheckOutgoing(&broker.Outgoing{Type: s}, 1000) },
}

func TestNamesThatCouldPassForOthers(t *testing.T) {
	for what, check := range names {
		for _, r := range []rune{
			0, '\t', '\n', 0x1b, 0x7f, 0x85, 0x9b, 0xa0, 0xad, 0x34f, 0x61c, 0x115f, 0x180e, 0x2003, 0x200b, 0x200c, 0x200d, 0x200e, 0x200f, 0x2028, 0x2029,
			0x202a, 0x202e, 0x202f, 0x2060, 0x2066, 0x2069, 0x2800, 0x3000, 0x3164, 0xfe0f, 0xfeff, 0xfff9, 0xffff, 0xe0041, 0xe0101,
		} {
			err := check("a" + string(r) + "b")
			number := fmt.Sprintf("U+%04X", r)
			if !errors.Is(err, broker.ErrName) || !strings.Contains(err.Error(), number) || strings.ContainsRune(err.Error(), r) {
				t.Errorf("%s name with %s: got %v, want %v with the number and without the character", what, number, err, broker.ErrName)
			}
		}
		for _, name := range []string{" a", "a ", "cafe\u0301", "\u212bngstr\u00f6m", "a\xff"} {
			if err := check(name); !errors.Is(err, broker.ErrName) {
				t.Errorf("%s name %q: got %v, want %v", what, name, err, broker.ErrName)
			}
		}
		for _, name := range []string{"a b", "caf\u00e9", "\u00c5ngstr\u00f6m", "\u540d\u524d", "\u0928\u0940\u0932\u093e", "\U0001f680", "\u05e9\u05dc\u05d5\u05dd", "1.10", "010"} {
			if err := check(name); err != nil {
				t.Errorf("%s name %q: got %v, want it accepted", what, name, err)
			}
		}
	}
}

func TestRefusedNamesSayWhatToWrite(t *testing.T) {
	for _, c := range []struct{ name, want string }{
		{"a\u202eb", `InvalidName: the queue name "a\u202eb" holds the character U+202E, which does not show or alters how the rest looks; leave it out`},
		{"a\ufe0fb", `InvalidName: the queue name "a\ufe0fb" holds the character U+FE0F, which does not show or alters how the rest looks; leave it out`},
		{"cafe\u0301", `InvalidName: the queue name "cafe\u0301" is not in composed form (NFC), so it could pass for another: write ` + "caf\u00e9" + `, with "caf\u00e9"`},
		{"a ", `InvalidName: the queue name "a " begins or ends with a space; leave it out`},
	} {
		if err := CheckQueueName(c.name); err == nil || err.Error() != c.want {
			t.Errorf("got  %v\nwant %s", err, c.want)
		}
	}
}

// Ids are values of other systems: what they hold is kept.
// Covers SE-3.
func TestIDsAreNoNames(t *testing.T) {
	for _, id := range []string{"cafe\u0301", " a ", "a\u200bb"} {
		if err := CheckOutgoing(&broker.Outgoing{MessageID: id, SessionID: id}, 100); err != nil {
			t.Errorf("%q: %v", id, err)
		}
	}
	for _, id := range []string{"a\nb", "a\u0085b", "a\xff", strings.Repeat("a", 129)} {
		if err := CheckOutgoing(&broker.Outgoing{SessionID: id}, 100); !errors.Is(err, broker.ErrName) {
			t.Errorf("%q: got %v, want %v", id, err, broker.ErrName)
		}
	}
}

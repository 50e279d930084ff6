package brokertest

import (
	"fmt"
	"strings"

	"parley/broker"
)

// foreignEntry is one kind of entry that another program writes directly into a stream.
type foreignEntry struct {
	name   string
	fields []string // name and value of each field
}

// goodParts are the parts of a header that a plain message of one byte has: owner, length, conversation seq, expiry, enqueued, kind,
// message id, type, properties.
var goodParts = []string{"", "1", "", "", "1772366400000", "S", "id1", "", ""}

// header is goodParts with some of them replaced: index, value, index, value, …
func header(parts ...any) string {
	h := append([]string{}, goodParts...)
	for i := 0; i < len(parts); i += 2 {
		h[parts[i].(int)] = parts[i+1].(string)
	}
	return strings.Join(h, "|")
}

// foreignEntries returns entries that Parley did not write: some broken in each part, and some that look valid. handle is that of an open
// conversation of the queue.
func foreignEntries(handle string) []foreignEntry {
	k := &foreignKinds{handle: handle}
	k.forms()
	k.fields()
	k.separators()
	k.owners()
	k.numbers()
	k.words()
	return k.all
}

// foreignKinds collects entries.
type foreignKinds struct {
	handle string
	all    []foreignEntry
}

func (k *foreignKinds) add(name string, fields ...string) {
	k.all = append(k.all, foreignEntry{name, fields})
}

// one adds a header with some parts replaced, and a body of one byte.
func (k *foreignKinds) one(name string, parts ...any) { k.add(name, header(parts...), "x") }

// dialog is like one, for the next message of the conversation.
func (k *foreignKinds) dialog(name string, parts ...any) {
	k.one(name, append([]any{0, k.handle, 2, "0", 6, ""}, parts...)...)
}

// forms adds entries that look valid.
func (k *foreignKinds) forms() {
	k.one("the form of a plain message")
	k.one("the form of a session's message", 0, "s:a")
	k.dialog("the form of a dialog's next message")
	k.dialog("the form of an end of dialog", 5, "D", 7, broker.TypeEndDialog)
	k.dialog("the form of an error", 2, "", 5, "E", 7, broker.TypeError)
	k.dialog("the form of a timer", 2, "", 5, "T", 7, broker.TypeDialogTimer)
	k.add("the form of a dead letter", header()+"|||7|Mine|because|1772366400000|1|1|||plain", "x")
	k.add("the form of a dead letter that parks", header()+"|s:a||7|Mine|because|1772366400000|1|1||s:a|plain", "x")
}

// fields adds entries with unexpected field names and values.
func (k *foreignKinds) fields() {
	k.add("a field and a value", "foreign", "field")
	k.add("an empty field and an empty value", "", "")
	k.add("two fields", "a", "1", "b", "2")
	k.add("the same field twice", header(), "x", header(), "x")
	k.add("a message and one more field", header(), "x", "more", "y")
	k.add("bytes that are no text", "\xff\x00\xfe", "\x00\xff")
	k.add("line breaks", "a\nb\r\nc", "d\n")
	k.add("a long name", strings.Repeat("n", 70_000), "x")
	k.add("a long value", header(1, "100000"), strings.Repeat("v", 100_001))
	k.add("a hundred fields", strings.Split(strings.Repeat("k,v,", 99)+"k,v", ",")...)
	k.add("a netstring", "3:foo,", "3:bar,")
	k.add("a JSON object", `{"message":1}`, `{}`)
}

// separators adds headers with too few parts, too many, or extra text around them.
func (k *foreignKinds) separators() {
	k.add("no separators", "S", "x")
	for n := 1; n < len(goodParts); n++ {
		k.add(fmt.Sprintf("only the first %d parts", n), strings.Join(goodParts[:n], "|"), "x")
	}
	k.add("a part too many", header()+"|", "x")
	k.add("three parts too many", header()+"|a|b|c", "x")
	k.add("a byte order mark in front", "\ufeff"+header(), "x")
	k.add("a blank in front", " "+header(), "x")
	k.add("a line end behind", header()+"\n", "x")
}

// owners adds headers with invalid owners.
func (k *foreignKinds) owners() {
	other := k.handle[:35] + map[bool]string{true: "0", false: "1"}[k.handle[35] != '0']
	k.one("an owner that is no UUID", 0, "conversation")
	k.one("an owner in capitals", 0, strings.ToUpper(k.handle), 2, "0")
	k.one("an owner that is unknown", 0, other, 2, "0")
	k.one("an owner with a line break", 0, "s:a\nb")
	k.one("a session without a name", 0, "s:")
	k.one("a session with a broken escape", 0, "s:%Z1")
	k.one("an owner that is a group", 0, "g:"+k.handle)
	k.one("a lock name of a reader", 0, "r:host:1:1")
}

// numbers adds headers with invalid lengths, sequence numbers and times.
func (k *foreignKinds) numbers() {
	for _, bad := range []string{"", "0", "2", "-1", "01", "1.0", "1e0", "0x1", "one", " 1", "9223372036854775808"} {
		k.one(fmt.Sprintf("the length %q", bad), 1, bad)
	}
	for _, bad := range []string{"abc", "-1", "1.5", "99999999999999999999", " "} {
		k.dialog(fmt.Sprintf("the conversation sequence %q", bad), 2, bad)
	}
	k.dialog("no conversation sequence", 2, "")
	k.one("a conversation sequence of a plain message", 2, "0")
	for _, bad := range []string{"abc", "-1", "1e3", "99999999999999999999", "nan", "1 "} {
		k.one(fmt.Sprintf("the expiry %q", bad), 3, bad)
	}
	k.one("an expiry that is over", 3, "1")
	for _, bad := range []string{"", "xyz", "-5", "99999999999999999999", "1.5"} {
		k.one(fmt.Sprintf("the time %q", bad), 4, bad)
	}
	for _, bad := range []string{"", "Z", "SS", "s", "\xff", "D", "E", "T", "M"} {
		k.one(fmt.Sprintf("the kind %q", bad), 5, bad)
	}
}

// words adds headers with invalid ids, types and properties.
func (k *foreignKinds) words() {
	k.one("no message id", 6, "")
	k.one("a message id with a broken escape", 6, "%ZZ")
	k.one("a message id that is no text", 6, "\xff\xff")
	k.one("no type and no id", 6, "", 7, "")
	k.one("a type with a broken escape", 7, "a%2")
	k.one("a type with bytes FF", 7, "//t/\xff\xff")
	k.one("a type that is a system's", 7, broker.TypeError)
	for _, bad := range []string{"a", "=", "=v", "a=1&", "&a=1", "a=1&&b=2", "a=%ZZ", "a=%", "%FF=1", "a=1&b", "a=\xff"} {
		k.one(fmt.Sprintf("the properties %q", bad), 8, bad)
	}
	k.one("the mark of a resubmitted message", 6, "id1,7")
	k.one("a property of the system", 8, "parley.resubmitted=7")
	k.one("a property twice", 8, "a=1&a=2")
}

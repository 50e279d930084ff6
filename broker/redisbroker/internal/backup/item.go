package backup

import (
	"encoding/binary"
	"slices"
	"strings"

	"parley/internal/model"
)

// kind is the first byte of a stored item.
type kind byte

// A file has a header, then each key followed by its content, then a checksum.
const (
	kindHeader   kind = 'H' // a header as JSON
	kindChecksum kind = 'C' // SHA-256 of the items before it
	kindKey      kind = 'K' // its name after "{namespace"; its expiry in Unix ms, or empty

	kindString   kind = 's' // value
	kindField    kind = 'h' // field, value
	kindElement  kind = 'l' // value
	kindMember   kind = 'm' // member of a set
	kindScored   kind = 'z' // score, member
	kindStream   kind = 'x' // a stream that has never had an entry, and has no group
	kindGroup    kind = 'g' // group, last delivered id
	kindConsumer kind = 'c' // group, consumer
	kindEntry    kind = 'e' // id, then fields and values
	kindPending  kind = 'p' // group, consumer, id, deliveries, idle ms
	kindDeleted  kind = 'd' // id of the preceding entry, which was a placeholder
)

var wordCounts = map[kind]int{
	kindHeader: 1, kindChecksum: 1, kindKey: 2, kindString: 1, kindField: 2, kindElement: 1, kindMember: 1, kindScored: 2,
	kindStream: 0, kindGroup: 2, kindConsumer: 2, kindPending: 5, kindDeleted: 1,
}

const (
	maxItemBytes = model.GreatestMessageSize + 1<<20 // with its header
	maxItemWords = 1 << 16
)

// item is the smallest part of a namespace. No key has to fit in memory.
type item struct {
	kind  kind
	words []string
}

func newItem(k kind, words ...string) item { return item{k, words} }

func (it item) size() (bytes int) {
	for _, word := range it.words {
		bytes += len(word)
	}
	return bytes
}

func (it item) appendTo(buffer []byte) []byte {
	buffer = append(buffer, byte(it.kind))
	for _, word := range it.words {
		buffer = append(binary.AppendUvarint(buffer, uint64(len(word))), word...)
	}
	return buffer
}

func parseItem(data []byte) (it item, ok bool) {
	if len(data) == 0 {
		return it, false
	}
	for it.kind, data = kind(data[0]), data[1:]; len(data) > 0; {
		length, n := binary.Uvarint(data)
		if n <= 0 || length > uint64(len(data)-n) || len(it.words) == maxItemWords {
			return it, false
		}
		end := n + int(length)
		it.words, data = append(it.words, string(data[n:end])), data[end:]
	}
	if it.kind == kindEntry {
		return it, len(it.words) >= 3 && len(it.words)%2 == 1
	}
	count, known := wordCounts[it.kind]
	return it, known && len(it.words) == count
}

// Names of keys, as a file has them.
const (
	ownKeys      = "}:"
	queueKeys    = "/"
	versionKey   = ownKeys + "version"
	tokensKey    = ownKeys + "tokens"
	databasesKey = ownKeys + "databases"
)

// inNamespace distinguishes the keys of a namespace from those of one whose name begins with its name.
func inNamespace(name string) bool {
	return strings.HasPrefix(name, ownKeys) || strings.HasPrefix(name, queueKeys)
}

// hasSubject reports whether name is one of the namespace's own keys, with one of subjects as its first part.
func hasSubject(name string, subjects ...string) bool {
	rest, isOwn := strings.CutPrefix(name, ownKeys)
	subject, _, _ := strings.Cut(rest, ":")
	return isOwn && slices.Contains(subjects, subject)
}

// isCopied reports whether a key is exported. Host heartbeats, console sessions and the version, which is in the header, are not.
func isCopied(name string) bool {
	return inNamespace(name) && name != versionKey && !hasSubject(name, "hosts", "host", "logins")
}

// isUserData is false for keys that a host writes merely by running, which an import may replace.
func isUserData(name string) bool {
	return isCopied(name) && !hasSubject(name, "history", "stats", "activity", "events", "boot", "migrated", "databases")
}

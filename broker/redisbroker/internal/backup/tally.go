package backup

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"parley/broker/redisbroker/internal/record"
)

// Progress is called often, with what the current stage has done so far.
type Progress func(stage string, keys, bytes int64)

var digestSeed = maphash.MakeSeed()

// tally counts the items of one pass over a namespace, and digests them by queue. The digests are sums, because two scans return keys and
// fields in different orders.
type tally struct {
	stage       string
	progress    Progress // may be nil
	keys, bytes int64
	tokens      int
	digests     map[string]uint64 // by owner, under the name that an error message shows

	key, owner string // of the current key; no owner if it expires, which it may do between two passes
	position   int    // in a list
}

func newTally(stage string, progress Progress) *tally {
	return &tally{stage: stage, progress: progress, digests: map[string]uint64{}}
}

func ownerOf(name string) string {
	if queue := record.Namespace("").QueueOf("{" + name); queue != "" {
		return fmt.Sprintf("queue %q", queue)
	}
	subject, _, _ := strings.Cut(strings.TrimPrefix(name, ownKeys), ":")
	return fmt.Sprintf("the namespace's key %q", subject)
}

func (t *tally) add(it item) {
	t.bytes += int64(it.size())
	if t.progress != nil {
		t.progress(t.stage, t.keys, t.bytes)
	}
	switch it.kind {
	case kindKey:
		t.keys++
		t.key, t.owner, t.position = it.words[0], "", 0
		if it.words[1] == "" {
			t.owner = ownerOf(t.key)
		}
		return
	case kindField:
		if it.isTokenIn(t.key) {
			t.tokens++
		}
	case kindElement:
		t.position++
	case kindPending:
		it.words = it.words[:len(it.words)-1] // the idle time grows
	}
	if t.owner != "" {
		t.digests[t.owner] += t.digest(it)
	}
}

// isTokenIn does not count the empty field, which is the revision.
func (it item) isTokenIn(key string) bool {
	return key == tokensKey && it.kind == kindField && it.words[0] != ""
}

func (t *tally) digest(it item) uint64 {
	var h maphash.Hash
	h.SetSeed(digestSeed)
	maphash.WriteComparable(&h, [...]int{int(it.kind), t.position, len(t.key)})
	h.WriteString(t.key)
	for _, word := range it.words {
		maphash.WriteComparable(&h, len(word))
		h.WriteString(word)
	}
	return h.Sum64()
}

// differences names what other has seen differently, or returns "".
func (t *tally) differences(other *tally) string {
	owners := maps.Clone(t.digests)
	maps.Copy(owners, other.digests)
	maps.DeleteFunc(owners, func(owner string, _ uint64) bool { return t.digests[owner] == other.digests[owner] })
	return listSome(slices.Sorted(maps.Keys(owners)))
}

func listSome(names []string) string {
	const most = 5
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

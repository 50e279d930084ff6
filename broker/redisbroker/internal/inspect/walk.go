package inspect

import (
	"context"
	"slices"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Limits on one step of a walk, so that it blocks Redis for only a few milliseconds and the client holds only one page.
const (
	headsTogether  = 100
	bodiesTogether = 100
	passedBytes    = 4 << 20 // bodies that the heads script scans per call, and bodies fetched per read
)

// WalkDead calls each for the dead letters that w selects, in sequence number order, until each returns false. One removed meanwhile may be
// missed; none is visited twice. It returns ErrUnknownEntity for an unknown path.
// It reads headers a page at a time through the sequence number index, and then the bodies of the
// selected ones.
func (ms *Messages) WalkDead(ctx context.Context, path string, w model.DeadLetterWalk, each func(*broker.Message) bool) error {
	prefix, queue := ms.conn.Keys().DeadPrefix(path)
	if _, err := ms.dir.QueueEntry(ctx, queue); err != nil {
		return err
	}
	if err := ms.promoter.Promote(ctx, ms.conn.Keys().Prefix(queue)); err != nil { // dead-letter expired messages first, even if no host is running
		return err
	}
	page := headsTogether
	if w.Most > 0 && w.Wanted == nil {
		page = min(page, w.Most)
	}
	told := 0
	tell := func(m *broker.Message) bool {
		told++
		return each(m) && told != w.Most
	}
	for from := strconv.FormatInt(max(w.From, 0), 10); from != ""; {
		a, err := ms.conn.RepeatStrings(ctx, "heads", prefix+"meta", from, w.Last, page, passedBytes)
		if err != nil {
			return err
		}
		from = a[0]
		heads := decodeHeads(a[1:])
		if w.Wanted != nil {
			heads = slices.DeleteFunc(heads, func(m broker.Message) bool { return !w.Wanted(&m) })
		}
		if w.Most > 0 {
			heads = heads[:min(len(heads), w.Most-told)]
		}
		if more, err := ms.tellHeads(ctx, path, heads, w.Bodies, tell); err != nil || !more {
			return err
		}
	}
	return nil
}

// decodeHeads makes messages of pairs of id and header.
func decodeHeads(pairs []string) []broker.Message {
	heads := make([]broker.Message, 0, len(pairs)/2)
	for i := 1; i < len(pairs); i += 2 {
		m, _ := record.DecodeHead(pairs[i-1], pairs[i])
		heads = append(heads, m)
	}
	return heads
}

// tellHeads calls tell with each of heads, with its body if bodies is set, and reports whether tell wants more.
func (ms *Messages) tellHeads(ctx context.Context, path string, heads []broker.Message, bodies bool, tell func(*broker.Message) bool) (more bool, err error) {
	for len(heads) > 0 {
		some := heads
		if bodies {
			some = heads[:readTogether(heads)]
		}
		heads = heads[len(some):]
		if bodies {
			ids := make([]string, len(some))
			for i := range some {
				ids[i] = some[i].Ref
			}
			compressed := compressedBodies{}
			if some, err = ms.whole(ctx, path, ids, compressed); err != nil {
				return false, err
			}
			compressed.restoreAll(some) // readTogether counted their original sizes
		}
		for i := range some {
			if !tell(&some[i]) {
				return false, nil
			}
		}
	}
	return true, nil
}

// readTogether is how many of heads may be read with their bodies at once: one at least.
func readTogether(heads []broker.Message) int {
	n, bytes := 0, 0
	for n < min(len(heads), bodiesTogether) && (n == 0 || bytes+heads[n].Omitted <= passedBytes) {
		bytes += heads[n].Omitted
		n++
	}
	return n
}

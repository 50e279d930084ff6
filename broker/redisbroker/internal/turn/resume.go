package turn

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// resume re-registers the reader under a new name after a call with an unknown outcome. It returns which units the reader still holds, and
// the result codes of those that the call settled other than by a plain commit. It retries until the lease has expired.
func (r *Reader) resume(ctx context.Context, settle []model.Settlement) (map[uint64]bool, map[int]string, error) {
	settling := map[uint64]bool{}
	for i := range settle {
		settling[settle[i].Unit.ID] = true
	}
	ids := slices.Sorted(maps.Keys(r.held))
	slices.Reverse(ids) // newest first, as Redis stores consecutive units of a session (lazy/runs.lua)
	next := r.newName()
	r.mu.Lock()
	r.next = next
	r.mu.Unlock()
	args := []any{r.readers.conn.Now(), r.current, next, r.lease.Milliseconds(), r.lastNumber(), r.call, len(ids)}
	for _, id := range ids {
		u := r.held[id].unit
		args = append(args, u.Slot, joinRefs(u), u.Group, record.Flag(settling[id]))
	}
	// The caller may have given up waiting, but the outcome must be known all the same.
	cctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.lease)
	defer cancel()
	for try := 1; ; try++ {
		v, err := r.run(cctx, "resume", r.key, args...)
		if err == nil {
			return r.resumed(next, ids, conn.ToStrings(v))
		}
		if !server.Infrastructure(err) || cctx.Err() != nil {
			return nil, nil, err
		}
		sleep.For(cctx, time.Duration(min(try, 10))*50*time.Millisecond)
	}
}

func (r *Reader) resumed(next string, ids []uint64, ans []string) (map[uint64]bool, map[int]string, error) {
	if len(ans) < 3 || ans[0] != "OK" {
		return nil, nil, r.refusal("FENCED")
	}
	number, err := strconv.ParseInt(ans[1], 10, 64)
	if err != nil {
		return nil, nil, broker.ErrCorrupt.With("the number %q in the record of reader %s", ans[1], next)
	}
	r.mu.Lock()
	r.current, r.next, r.last = next, "", number
	r.mu.Unlock()
	still := map[uint64]bool{}
	codes := map[int]string{}
	for line := range strings.SplitSeq(ans[2], "\n") {
		u, code, _ := strings.Cut(line, " ")
		if n, err := strconv.Atoi(u); err == nil {
			codes[n] = code
		}
	}
	for _, s := range ans[3:] {
		i, err := strconv.Atoi(s)
		if err == nil && i >= 1 && i <= len(ids) {
			still[ids[i-1]] = true
		}
	}
	return still, codes, nil
}

func joinRefs(u *model.Unit) string {
	refs := make([]string, len(u.Messages))
	for i := range u.Messages {
		refs[i] = u.Messages[i].Ref
	}
	return strings.Join(refs, ",")
}

package console

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

type deadLettersPage struct {
	api.DeadLetterSearch
	State     searchState
	Chips     []chip
	Filtered  bool
	IsInvalid bool // the filter

	Mode    string // a key of view.Groupings, or "none" for single messages
	Groups  []*view.Group
	Rows    []api.DeadLetterMatch
	Pager   pager
	Older   string // continues after the last listed row
	Running []api.BulkAction
}

func showDeadLetters(v *visit) error {
	p := deadLettersPage{Mode: cmp.Or(v.Param("by"), "group"), Chips: v.chips()}
	if view.Groupings[p.Mode] == nil && p.Mode != "none" {
		return broker.ErrInvalid.With("by must be group, reason, type, queue, version, error or none")
	}
	q, err := v.deadLetterQuery()
	if broker.KindOf(err) == broker.ErrorInvalid {
		v.reject(err)
		p.IsInvalid = true
		return v.render("deadletters", "deadletters", "Dead letters", p)
	}
	if err != nil {
		return err
	}
	found, state := v.scan(q)
	if state.err != nil {
		return state.err
	}
	p.DeadLetterSearch, p.State, p.Filtered = found, state, !q.filter.IsZero() || v.Param("queue") != ""
	if p.Mode == "none" {
		rows := found.Newest
		if p.Rows, p.Pager = paginate(v, rows); p.Pager.Next == "" && p.Matched > int64(len(rows)) && len(rows) > 0 {
			p.Older = v.With("until", rows[len(rows)-1].At.Time().Add(time.Millisecond).UTC().Format(time.RFC3339Nano))
		}
	} else {
		p.Groups, p.Pager = paginate(v, view.Regroup(found.Groups, p.Mode))
	}
	actions, err := v.admin.BulkActions(v.ctx)
	if err != nil {
		return err
	}
	p.Running = slices.DeleteFunc(actions, func(a api.BulkAction) bool { return a.Status != api.BulkRunning })
	return v.render("deadletters", "deadletters", "Dead letters", p)
}

func controlScan(v *visit) error {
	q, err := v.deadLetterQuery()
	if err != nil {
		return err
	}
	if v.Param("action") != "stop" {
		v.snapshots.invalidate()
	}
	v.scans.control(q.key, v.Param("action"))
	v.scans.control(q.forAction().key, v.Param("action"))
	return v.redirect(v.returnURL())
}

// exportWriteTimeout is how long an export waits for the browser to accept more.
const exportWriteTimeout = time.Minute

// exportDeadLetters streams the ticked dead letters, or else all matches, in the format of parley deadletter export.
func exportDeadLetters(v *visit) error {
	each := v.eachMatch
	_, err := v.deadLetterQuery()
	if v.r.Form.Has("item") {
		each = v.eachTicked
		err = each(v.ctx, func(api.Message) error { return nil }) // once the download has begun, no page can say that one is gone
	}
	if err != nil {
		return err
	}
	v.w.Header().Set("Content-Type", "application/x-ndjson")
	v.w.Header().Set("Content-Disposition", `attachment; filename="dead-letters.ndjson"`)
	out, control := json.NewEncoder(v.w), http.NewResponseController(v.w)
	out.SetEscapeHTML(false)
	ctx := admin.WithPrincipal(v.r.Context(), *v.user) // without the timeout of a page
	err = each(ctx, func(m api.Message) error {
		_ = control.SetWriteDeadline(time.Now().Add(exportWriteTimeout)) // not every ResponseWriter has deadlines
		return out.Encode(m)
	})
	if err != nil {
		panic(http.ErrAbortHandler) // the browser marks the download as failed, instead of keeping a truncated file
	}
	return nil
}

func (v *visit) eachMatch(ctx context.Context, write func(api.Message) error) error {
	q, err := v.deadLetterQuery()
	for i := 0; i < len(q.paths) && err == nil; i++ {
		var writeErr error
		_, err = v.admin.EachDeadLetter(ctx, api.DeadLettersRequest{Path: q.paths[i].Path, Filter: q.filter}, func(m api.Message) bool {
			writeErr = write(m)
			return writeErr == nil
		})
		err = cmp.Or(err, writeErr)
	}
	return err
}

func (v *visit) eachTicked(ctx context.Context, write func(api.Message) error) error {
	ticked, err := v.items()
	for _, path := range slices.Sorted(maps.Keys(ticked.SequenceNumbers)) {
		for _, seq := range ticked.SequenceNumbers[path] {
			m, err := v.admin.Message(broker.WithMessageIDs(ctx, ticked.MessageIDs[path]), path, seq)
			if err == nil {
				err = write(m)
			}
			if err != nil {
				return err
			}
		}
	}
	return err
}

package console

import (
	"cmp"
	"encoding/json"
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
	State    searchState
	Chips    []chip
	Filtered bool
	Problem  *problem // with the filter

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
		p.Problem = v.problem(err)
		return v.renderStatus(p.Problem.Status, "deadletters", "deadletters", "Dead letters", p)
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

// exportDeadLetters streams the selection in the format of parley deadletter export, which parley send --from-ndjson reads.
func exportDeadLetters(v *visit) error {
	q, err := v.deadLetterQuery()
	if err != nil {
		return err
	}
	v.w.Header().Set("Content-Type", "application/x-ndjson")
	v.w.Header().Set("Content-Disposition", `attachment; filename="dead-letters.ndjson"`)
	out, control := json.NewEncoder(v.w), http.NewResponseController(v.w)
	out.SetEscapeHTML(false)
	ctx := admin.WithPrincipal(v.r.Context(), *v.user) // without the timeout of a page
	for _, path := range q.paths {
		var writeErr error
		_, err := v.admin.EachDeadLetter(ctx, api.DeadLettersRequest{Path: path.Path, Filter: q.filter}, func(m api.Message) bool {
			_ = control.SetWriteDeadline(time.Now().Add(exportWriteTimeout)) // not every ResponseWriter has deadlines
			writeErr = out.Encode(m)
			return writeErr == nil
		})
		if cmp.Or(err, writeErr) != nil {
			panic(http.ErrAbortHandler) // the browser marks the download as failed, instead of keeping a truncated file
		}
	}
	return nil
}

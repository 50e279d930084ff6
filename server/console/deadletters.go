package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"time"

	"parley/api"
	"parley/broker"
)

type deadLettersPage struct {
	scanTotals
	State    searchState
	Chips    []chip
	Filtered bool
	Problem  *problem // with the filter

	Mode   string // a key of groupings, or "none" for single messages
	Groups []*deadLetterGroup
	Rows   []deadLetterRow
	Pager  pager
	Older  string // continues after the last listed row
	Jobs   []jobView
}

// chip is a part of the filter that no input shows.
type chip struct{ Param, Label, Value string }

func (v *visit) chips() []chip {
	var chips []chip
	for _, c := range []chip{{Param: "queue"}, {Param: "group", Label: "cause"}, {Param: "reason"}, {Param: "type"}, {Param: "version"}, {Param: "error"}} {
		if c.Label, c.Value = cmp.Or(c.Label, c.Param), v.Param(c.Param); c.Value != "" {
			chips = append(chips, c)
		}
	}
	return chips
}

func showDeadLetters(v *visit) error {
	p := deadLettersPage{Mode: cmp.Or(v.Param("by"), "group"), Chips: v.chips()}
	if groupings[p.Mode] == nil && p.Mode != "none" {
		return broker.ErrInvalid.With("by must be group, reason, type, queue, version, error or none")
	}
	q, s, err := v.deadLetterQuery()
	if broker.KindOf(err) == broker.ErrorInvalid {
		p.Problem = v.problem(err)
		return v.renderStatus(p.Problem.Status, "deadletters", "deadletters", "Dead letters", p)
	}
	if err != nil {
		return err
	}
	scan, state := v.scan(q, s)
	if state.err != nil {
		return state.err
	}
	p.scanTotals, p.State, p.Filtered = scan.totals(), state, !q.filter.IsZero() || v.Param("queue") != ""
	if p.Mode == "none" {
		rows := scan.rows()
		if p.Rows, p.Pager = paginate(v, rows); p.Pager.Next == "" && p.Matched > int64(len(rows)) && len(rows) > 0 {
			p.Older = v.With("until", rows[len(rows)-1].At.Add(time.Millisecond).UTC().Format(time.RFC3339Nano))
		}
	} else {
		p.Groups, p.Pager = paginate(v, scan.groups(p.Mode))
	}
	for _, j := range v.visibleJobs() {
		if j.Running {
			p.Jobs = append(p.Jobs, j)
		}
	}
	return v.render("deadletters", "deadletters", "Dead letters", p)
}

func controlScan(v *visit) error {
	q, _, err := v.deadLetterQuery()
	if err != nil {
		return err
	}
	if v.Param("action") != "stop" {
		v.snapshots.invalidate()
	}
	v.scans.control(q.key, v.Param("action"))
	return v.redirect(v.returnURL())
}

// exportWriteTimeout is how long an export waits for the browser to accept more.
const exportWriteTimeout = time.Minute

// exportDeadLetters streams the selection in the format of parley deadletter export, which parley send --from-ndjson reads.
func exportDeadLetters(v *visit) error {
	q, _, err := v.deadLetterQuery()
	if err != nil {
		return err
	}
	v.w.Header().Set("Content-Type", "application/x-ndjson")
	v.w.Header().Set("Content-Disposition", `attachment; filename="dead-letters.ndjson"`)
	out, control := json.NewEncoder(v.w), http.NewResponseController(v.w)
	out.SetEscapeHTML(false)
	for _, path := range q.paths {
		var writeErr error
		_, err := v.admin.EachDeadLetter(v.r.Context(), api.DeadLettersRequest{Path: path, Filter: q.filter}, func(m api.Message) bool {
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

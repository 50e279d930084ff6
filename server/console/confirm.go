package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/server/console/internal/view"
)

// maxItems bounds a selection by checkboxes.
const maxItems = 1000

// items reads the parameters "item", each SEQ:PATH or SEQ,ID:PATH with the id escaped as in a query.
func (v *visit) items() (api.BulkRequest, error) {
	numbers, ids := map[string][]int64{}, map[string]map[int64]string{}
	if len(v.r.Form["item"]) > maxItems {
		return api.BulkRequest{}, broker.ErrInvalid.With("select at most %d dead letters, or use a filter", maxItems)
	}
	for _, item := range v.r.Form["item"] {
		message, path, _ := strings.Cut(item, ":")
		number, escapedID, _ := strings.Cut(message, ",")
		seq, badNumber := strconv.ParseInt(number, 10, 64)
		id, badID := url.QueryUnescape(escapedID)
		if badNumber != nil || badID != nil || !convert.IsDeadLetterPath(path) {
			return api.BulkRequest{}, broker.ErrInvalid.With("%.80q does not name a dead letter", item)
		}
		if ids[path] == nil {
			ids[path] = map[int64]string{}
		}
		if !slices.Contains(numbers[path], seq) {
			numbers[path], ids[path][seq] = append(numbers[path], seq), id
		}
	}
	if len(numbers) == 0 {
		return api.BulkRequest{}, broker.ErrInvalid.With("no dead letter is selected: tick some, then try again")
	}
	return api.BulkRequest{SequenceNumbers: numbers, MessageIDs: ids}, nil
}

// itemValue is the value of a parameter "item".
func itemValue(path string, seq int64, id string) string {
	return strconv.FormatInt(seq, 10) + "," + url.QueryEscape(id) + ":" + path
}

// selectsItems reports whether the request comes from checkboxes. With none ticked it must not fall back to everything.
func (v *visit) selectsItems() bool { return v.r.Form.Has("item") || v.r.Form.Has("items") }

type confirmPage struct {
	api.DeadLetterSearch
	State  searchState
	Purge  bool
	Count  int64
	Queues []pathCount // the largest
	More   int         // further ones
	Groups []*view.Group
	Items  []string
	Chips  []chip
	Phrase string // what the user must type to purge
	Since  string // the time range as timestamps, which mean the same when the form is posted
	Until  string
}

// maxSummarized is how many queues and causes a confirmation lists.
const maxSummarized = 6

func confirmResubmit(v *visit) error { return v.renderConfirmation(false) }
func confirmPurge(v *visit) error    { return v.renderConfirmation(true) }

func (v *visit) renderConfirmation(purge bool) error {
	p := confirmPage{Purge: purge, Chips: v.chips(), Items: v.r.Form["item"]}
	if v.selectsItems() {
		selected, err := v.items()
		if err != nil {
			return err
		}
		p.ByPath = map[string]int64{}
		for path, seqs := range selected.SequenceNumbers {
			p.ByPath[path] = int64(len(seqs))
		}
	} else {
		q, err := v.deadLetterQuery()
		if err != nil {
			return err
		}
		found, state := v.scan(q.forAction())
		for v.Posted() && state.Running && v.ctx.Err() == nil { // the answer to a form gets no live updates
			found, state = v.scan(q.forAction())
		}
		if state.err != nil {
			return state.err
		}
		p.DeadLetterSearch, p.State, p.Groups = found, state, view.Regroup(found.Groups, "error")
		p.Groups = p.Groups[:min(len(p.Groups), maxSummarized)]
		p.Since, p.Until = exactTime(p.Filter.Since), exactTime(p.Filter.Until)
	}
	for path, n := range p.ByPath {
		if err := v.checkSees(path); err != nil {
			return err
		}
		p.Count, p.Queues = p.Count+n, append(p.Queues, pathCount{path, n})
	}
	slices.SortFunc(p.Queues, largestFirst)
	p.More, p.Queues = max(len(p.Queues)-maxSummarized, 0), p.Queues[:min(len(p.Queues), maxSummarized)]
	title := "Purge dead letters"
	if !purge {
		title, p.Count = "Resubmit dead letters", p.Count-p.Edited
	}
	p.Phrase = purgePhrase(p.Count)
	return v.render("confirm", "deadletters", title, p)
}

func purgePhrase(count int64) string { return "purge " + strconv.FormatInt(count, 10) }

func exactTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// confirmed reads the posted confirmation. A filter must end at the time of the count, so that it cannot cover messages that have failed since,
// including those that another operator has just resubmitted.
func (v *visit) confirmed() (api.BulkRequest, error) {
	if v.selectsItems() {
		return v.items()
	}
	q, err := v.deadLetterQuery()
	if err == nil && q.filter.Until.IsZero() {
		err = broker.ErrInvalid.With("the confirmation has no end time: reload its page")
	}
	return api.BulkRequest{Queue: q.queue, Filter: q.filter}, err
}

func startResubmit(v *visit) error {
	req, err := v.confirmed()
	if err != nil {
		return err
	}
	if req.Rate, err = v.rate(); err != nil {
		return err
	}
	return v.startBulk(req)
}

func startPurge(v *visit) error {
	req, err := v.confirmed()
	count, badCount := v.number("count")
	if err = cmp.Or(err, badCount); err != nil {
		return err
	}
	if strings.TrimSpace(v.Param("confirm")) != purgePhrase(count) {
		return broker.ErrInvalid.With("nothing was deleted: type the phrase below to confirm")
	}
	req.Purge = true
	return v.startBulk(req)
}

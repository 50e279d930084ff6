package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley"
	"parley/api"
	"parley/internal/model/jobhistory"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

// startLookalikes starts two jobs of al@example.com, and three that have that text inside another address.
func (d jobDesk) startLookalikes() (refs []api.JobRef) {
	cutAfterAddress := strings.Repeat(" ", jobhistory.MaxSearchedInput-len("al@example.com")) + "al@example.com.au"
	for _, m := range []parley.Outgoing{
		orderOf("in-property", "Al@example.com", ""),
		orderOf("sal", "sal@example.com", ""),
		orderOf("in-body", "", `{"note": "write to\nal@example.com"}`),
		orderOf("cut", "", cutAfterAddress),
		orderOf("val", "", `{"to": "val@example.com"}`),
	} {
		refs = append(refs, d.start(m))
	}
	return refs
}

func (d historyDesk) erasesOnlyWholeWords() {
	d.equal("a list", d.find("al@example.com", api.JobFilter{}), "[val cut in-body sal in-property]")
	preview := must(d.admin.PreviewBulkJobs(d.ctx, "", api.BulkJobsRequest{Action: api.JobsForget, Words: "al@example.com"}))
	d.equal("the preview", fmt.Sprint(preview.Matched, preview.Eligible, preview.Partial), "2 2 {3 [val@example.com al@example.com.au sal@example.com]}")
	erased := d.forgetAll(d.ctx, api.BulkJobsRequest{Words: "al@example.com"})
	d.equal("erased and left", fmt.Sprint(erased.Done, erased.Partial), "2 {3 []}")
	d.equal("the other customers", d.find("*al@example.com*", api.JobFilter{}), "[val cut sal]")
	erased = d.forgetAll(d.ctx, api.BulkJobsRequest{Words: "*al@example.com*"})
	d.equal("with stars", fmt.Sprint(erased.Done, erased.Partial.Count, d.find("", api.JobFilter{})), "3 0 []")
}

func TestAnErasureTakesOnlyWholeWords(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, _ func() string) {
		d := deskOn(t, c, "queues: [{name: in, jobs: {}}]")
		for range d.startLookalikes() {
			d.complete()
		}
		d.erasesOnlyWholeWords()
	})
}

func TestAnErasureTakesOnlyWholeWordsFromTheHistory(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	d := newHistoryDesk(t, pgtest.Start(t), briefly)
	d.serve()
	refs := d.startLookalikes()
	for range refs {
		d.complete()
	}
	d.awaitEviction(refs...)
	d.erasesOnlyWholeWords()
}

func TestABulkCancelTakesOnlyWholeWords(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	d.startLookalikes()
	_, run, err := d.admin.StartBulkAction(d.ctx, api.BulkRequest{Jobs: &api.BulkJobsRequest{Action: api.JobsCancel, Words: "al@example.com"}})
	check(err)
	action := run(d.ctx)
	d.equal("cancelled and left", fmt.Sprint(action.Done, action.Partial.Count), "2 3")
	d.equal("the cancelled jobs", slices.Sorted(slices.Values(d.find("", api.JobFilter{Status: "cancelled"}))), "[in-body in-property]")
}

package test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
)

func TestARerunTakesACorrectedInputOfAnySize(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}, compression: zstd, max_message_size: 64KiB}]")
	ref := d.start(orderOf("a", "ada", "first"))
	d.complete()
	for _, body := range []string{strings.Repeat("large ", 2000), strings.Repeat("other ", 3000), "small", ""} {
		how := api.RerunOptions{Key: "once", Input: new([]byte(body))}
		rerun := must(d.admin.RerunJob(d.ctx, ref, how))
		delivered := d.receive()
		d.equal("delivered", string(delivered.Stored.Body), body)
		check(d.client.Complete(d.ctx, delivered))
		d.equal("kept", d.input(rerun.JobRef), "order ada "+body)
		d.equal("a repeat", must(d.admin.RerunJob(d.ctx, ref, how)).UID, rerun.UID)
		_, err := d.admin.RerunJob(d.ctx, ref, api.RerunOptions{Key: "once", Input: new([]byte("another"))})
		d.equal("a repeat with another input", errors.Is(err, broker.ErrIdempotencyKeyReused), true)
		ref = rerun.JobRef
	}
	_, err := d.admin.RerunJob(d.ctx, ref, api.RerunOptions{Input: new(make([]byte, 65<<10))})
	d.equal("too large", errors.Is(err, broker.ErrMessageSize), true)
}

func TestAJobFilterNeverReadsAnUnknownFieldAsZero(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	d.start(orderOf("a", "ada", "body"))
	check(d.client.DeadLetter(d.ctx, d.receive(), "Bad", ""))
	for _, condition := range []string{"sys.DeliveryCount = 0", "NOT (sys.size + 1 > 3)", "sys.State IN ('Active')", "sys.ScheduledEnqueueTimeUtc IS NULL"} {
		_, err := d.admin.PreviewBulkJobs(d.ctx, "in", api.BulkJobsRequest{Action: api.JobsCancel, Filter: where(condition)})
		d.equal(condition, strings.Contains(fmt.Sprint(err), "a job search has no sys."), true)
	}
	for _, condition := range []string{"DeadLetterReason IS NULL", "NOT EXISTS(resubmitcount)", "p('DeadLetterLastError') IS NULL", "sys.DeadLetterSource IS NULL"} {
		found, incomplete := d.search(d.ctx, where(condition))
		d.equal(condition, fmt.Sprint(found, strings.Contains(incomplete, "does not read a job's dead letter")), "[] true")
	}
}

func TestABulkCancelWarnsOfTheDeadLettersThatItDeletes(t *testing.T) {
	for keepInput, want := range map[string]int{"on": 1, "off": 2} {
		t.Run(keepInput, func(t *testing.T) {
			d := newJobDesk(t, "[{name: in, jobs: {keep_input: "+keepInput+"}}]")
			warnings := func(action string) []string {
				return must(d.admin.PreviewBulkJobs(d.ctx, "in", api.BulkJobsRequest{Action: action})).Warnings
			}
			d.start(orderOf("a", "ada", "body"))
			d.equal("of a queued job", len(warnings(api.JobsCancel)), 0)
			check(d.client.DeadLetter(d.ctx, d.receive(), "Bad", ""))
			d.equal("of a retry", len(warnings(api.JobsRetry)), 0)
			got := warnings(api.JobsCancel)
			d.equal("of a cancel", fmt.Sprint(len(got), strings.Contains(fmt.Sprint(got), "deletes 1 dead letter")), fmt.Sprint(want, true))
		})
	}
}

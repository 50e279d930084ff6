package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// appendOutput returns the answer to a report that has output.
func (js *Jobs) appendOutput(ctx context.Context, meta string, r model.JobReport) (answer, err error) {
	out := r.Output
	if out.Sequence < 1 {
		return nil, broker.ErrInvalid.With("the sequence is %d; number the chunks of an attempt from 1", out.Sequence)
	}
	if len(out.Chunk) > model.MaxJobOutputChunk {
		return nil, broker.ErrJobDataSize.With("the chunk has %d bytes, and the limit is %d; split it", len(out.Chunk), model.MaxJobOutputChunk)
	}
	call := func(needsRoom bool) ([]string, error) {
		return js.conn.RepeatStrings(ctx, "job_append", meta, js.conn.Now(), cmp.Or(r.Reader, record.TokenReader(r.Token)), record.Escape(r.ID),
			out.Attempt, out.Sequence, out.Step, string(out.Chunk), record.Flag(out.Commits), record.Flag(out.Failed), record.Flag(needsRoom))
	}
	reply, err := call(true)
	if errors.Is(err, broker.ErrQuota) { // finished jobs could not make room, so record the truncation
		reply, err = call(false)
	}
	switch {
	case err != nil:
		return nil, err
	case reply[0] == "REUSED":
		return nil, broker.ErrInvalid.With("another chunk had the sequence %d; give each chunk the next number", out.Sequence)
	case reply[0] == "TRUNCATED":
		return broker.ErrJobDataSize.With("the job's output is truncated"), nil
	}
	return reportAnswers[reply[0]], nil
}

// position is an offset in the output of one job. Its stamp is a hash of all events up to that offset.
type position struct {
	uid    string
	events int
	stamp  string
}

var positionSyntax = regexp.MustCompile(`^(\d+-[^.]*)\.(\d{1,9})\.([0-9a-f]+)$`)

func (p position) String() string {
	return fmt.Sprintf("%s.%d.%s", p.uid, p.events, cmp.Or(p.stamp, "0"))
}

func startOf(read model.JobOutputRead) (position, error) {
	if read.After == "" {
		return position{uid: read.UID}, nil
	}
	parts := positionSyntax.FindStringSubmatch(read.After)
	if parts == nil {
		return position{}, broker.ErrInvalid.With("%.60q is no position; use that of an event of the job's output", read.After)
	}
	events, _ := strconv.Atoi(parts[2]) // it has at most nine digits
	return position{cmp.Or(read.UID, parts[1]), events, parts[3]}, nil
}

// JobOutput returns a page of a job's output.
func (js *Jobs) JobOutput(ctx context.Context, read model.JobOutputRead) (model.JobOutputPage, error) {
	at, err := startOf(read)
	if err != nil {
		return model.JobOutputPage{}, err
	}
	page, err := js.readOutput(ctx, read, &at, 0)
	if err != nil || len(page.Events) > 0 || read.Wait <= 0 {
		return page, err
	}
	number, _, _ := strings.Cut(at.uid, "-")
	changed, stopChanges := js.hub.WatchJob(js.conn.Keys().Prefix(read.Queue), number)
	defer stopChanges()
	appended, stopAppends := js.hub.WatchJob(js.conn.Keys().Prefix(read.Queue), "o"+number)
	defer stopAppends()
	polled, stopPolls := js.poller.watch(js.conn.Keys().Prefix(read.Queue), at.uid)
	defer stopPolls()
	for timeout := time.After(read.Wait); ; {
		if page, err = js.readOutput(ctx, read, &at, publishFor); err != nil || len(page.Events) > 0 {
			return page, err
		}
		select {
		case <-changed:
			polled.doubt()
		case <-appended:
			polled.doubt()
		case <-polled.stale:
		case <-timeout:
			return page, nil
		case <-ctx.Done():
			return page, ctx.Err()
		}
	}
}

// readOutput returns the page after at, and advances at.
func (js *Jobs) readOutput(ctx context.Context, read model.JobOutputRead, at *position, watch time.Duration) (page model.JobOutputPage, err error) {
	meta, err := js.metaOf(ctx, read.Queue)
	if err = cmp.Or(err, model.CheckID("job id", read.ID, model.MaxIDChars)); err != nil {
		return page, err
	}
	reply, err := js.conn.RepeatStrings(ctx, "job_output", meta, js.conn.Now(), record.Escape(read.ID), at.uid,
		record.Escape(read.Owner), at.events, at.stamp, watch.Milliseconds())
	if err != nil || len(reply) == 0 {
		return page, cmp.Or(err, unknown(read.Queue, read.ID))
	}
	add := func(kind broker.OutputType, attempt int, data string) {
		page.Events = append(page.Events, model.JobOutput{Type: kind, Position: at.String(), Attempt: attempt, Data: data})
	}
	uid, status, total, skipped := reply[0], reply[1], reply[2], reply[3]
	if skipped == "0" && at.events > 0 {
		*at = position{uid: uid}
		add(broker.OutputReset, 0, "")
	}
	at.uid, at.events = uid, int(record.Int(skipped)) // fewer than before, if the chunks were joined meanwhile
	for _, stored := range reply[4:] {
		parts := strings.SplitN(stored, " ", 4)
		if len(parts) < 4 {
			return model.JobOutputPage{}, broker.ErrCorrupt.With("another program has damaged the output of job %q", read.ID)
		}
		at.events, at.stamp = at.events+1, parts[0]
		attempt, _ := strconv.Atoi(parts[2])
		add(broker.OutputType(parts[1]), attempt, parts[3])
	}
	page.Position, page.More = at.String(), total != strconv.Itoa(at.events)
	if !page.More && broker.JobStatus(status).Done() {
		add(broker.OutputEnd, 0, status)
	}
	return page, nil
}

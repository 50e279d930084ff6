package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
)

func numberOf(uid string) int64 {
	number, _, _ := strings.Cut(uid, "-")
	return record.Int(number)
}

func randomOf(uid string) string {
	_, random, _ := strings.Cut(uid, "-")
	return random
}

// CopyPage gives the oldest finished jobs that the history lacks to save, and lets them be evicted a horizon later. It returns how many it has
// passed, and whether more were waiting. The jobs of a *jobhistory.RejectedRows from save
// count as a gap. When the server's run changes, all jobs are copied again, and those that both stores lack are a gap too.
func (js *Jobs) CopyPage(ctx context.Context, q *broker.QueueSettings, by jobhistory.Copier, save func(readAt time.Time, jobs []*Archived) error) (copied int, hasMore bool, err error) {
	prefix, database := js.conn.Keys().Prefix(q.Name), q.Jobs.History.Database
	list := func(checked string, missing int64) ([]string, error) {
		return js.conn.RepeatStrings(ctx, "job_copy", prefix+"meta", js.conn.Now(), database, by.Name, 0, "", 0,
			by.ServerRun, by.Horizon.Milliseconds(), "", checked, missing)
	}
	reply, err := list("", 0)
	for err == nil && len(reply) > 0 && reply[0] == "CHECK" {
		var missing int64
		if missing, err = js.countMissing(ctx, q, by.Store, reply[1]); err == nil {
			reply, err = list(reply[1], missing)
		}
	}
	if err != nil || len(reply) == 0 {
		return 0, false, err
	}
	entries := reply[2:]
	// A finished record no longer changes, so it needs no script, which would cost Redis several times as much.
	pipe, records := js.conn.Redis().Pipeline(), make([]catalog.JobCmd, len(entries))
	for i, entry := range entries {
		_, number := record.ParseFinished(entry)
		records[i] = catalog.ReadJob(ctx, pipe, prefix, number)
	}
	gate := pipe.HGet(ctx, prefix+"meta", "gate")
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, false, js.conn.Fault("read the finished jobs of "+q.Name, err)
	}
	hidesInput := q.Jobs.DropInput || strings.Contains(gate.Val(), "n") // the cached settings may be behind
	var jobs []*Archived
	for _, stored := range records {
		a, err := js.readWhole(ctx, q.Name, stored.Fields(), hidesInput)
		if err != nil {
			return 0, false, err
		}
		if a != nil {
			jobs = append(jobs, a)
		}
	}
	var lost []string
	err = save(record.Time(reply[0]), jobs)
	if rejected, ok := errors.AsType[*jobhistory.RejectedRows](err); ok {
		lost = rejected.IDs
	} else if err != nil {
		return 0, false, err
	}
	if run, err := by.Store.ServerRun(ctx); err != nil || run != by.ServerRun { // a row on the new server must not vouch for those on the old one
		return 0, false, err
	}
	_, err = js.conn.RepeatStrings(ctx, "job_copy", prefix+"meta", js.conn.Now(), database, by.Name, len(entries), entries[len(entries)-1], len(lost),
		by.ServerRun, by.Horizon.Milliseconds(), witnessOf(jobs, lost), "", 0)
	return len(entries), reply[1] != "0", err
}

// readWhole adds the journal and output to a record. It returns nil if the job has gone, or a failover has made it unfinished again.
func (js *Jobs) readWhole(ctx context.Context, queue string, f fields, hidesInput bool) (*Archived, error) {
	if due, isDebounced := f[layout.FieldInputDue]; isDebounced && due != f[layout.FieldDue] { // see kept_input
		delete(f, layout.FieldHeader)
		delete(f, layout.FieldInput)
	}
	a := newArchived(f, hidesInput)
	if !a.Job.Status.Done() {
		return nil, nil
	}
	var err error
	if f[layout.FieldFlow] != "" {
		err = js.addJournal(ctx, queue, a)
	}
	if err == nil && f[layout.FieldOutputState+layout.OutputCount] != "" {
		err = js.addOutput(ctx, queue, a)
	}
	if errors.Is(err, broker.ErrUnknownJob) {
		return nil, nil
	}
	return a, err
}

func (js *Jobs) addJournal(ctx context.Context, queue string, a *Archived) error {
	var pages []byte
	for count := 0; ; {
		part, err := js.ReadJournal(ctx, queue, a.Job.UID, count, false)
		if err != nil {
			return err
		}
		for _, page := range part.Read {
			pages = pack(pages, string(page))
		}
		if count += len(part.Read); count >= part.Pages || len(part.Read) == 0 {
			head, err := json.Marshal(part.JournalHead)
			a.fields[archivedHead], a.fields[archivedPages] = string(head), string(pages)
			return err
		}
	}
}

func (js *Jobs) addOutput(ctx context.Context, queue string, a *Archived) error {
	var events []byte
	for at, hasMore := (position{uid: a.Job.UID}), true; hasMore; {
		page, err := js.readOutput(ctx, model.JobOutputRead{Queue: queue, ID: a.Job.ID}, &at, 0)
		if errors.Is(err, broker.ErrCorrupt) { // one damaged job must not stop the copy of all others
			break
		} else if err != nil {
			return err
		}
		for _, e := range page.Events {
			if e.Type != broker.OutputEnd {
				events = pack(events, string(e.Type), e.Position, strconv.Itoa(e.Attempt), e.Data)
			}
		}
		hasMore = page.More
	}
	a.fields[archivedEvents] = string(events)
	return nil
}

// HistoryGap returns how many jobs were evicted before their copy, or 0 if the last of them would have left the history by now.
func (js *Jobs) HistoryGap(ctx context.Context, q *broker.QueueSettings) (jobs int64, until time.Time, err error) {
	meta := js.conn.Keys().Prefix(q.Name) + "meta"
	values, err := js.conn.Redis().HMGet(ctx, meta, layout.MetaGap, layout.MetaGapUntil).Result()
	if err != nil || values[0] == nil {
		return 0, until, js.conn.Fault("read the history's gap of "+q.Name, err)
	}
	count, _ := values[0].(string)
	last, _ := values[1].(string)
	now, err := js.conn.Time(ctx, meta)
	if until = record.Time(last); err != nil || now.Sub(until) > q.Jobs.History.Keep {
		return 0, until, err
	}
	return record.Int(count), until, nil
}

// CopiesOutside returns the database to which a queue's jobs were last copied, which outlasts the setting, and whether its handlers have left receipts.
func (js *Jobs) CopiesOutside(ctx context.Context, queue string) (database string, hasReceipts bool, err error) {
	values, err := js.conn.Redis().HMGet(ctx, js.conn.Keys().Prefix(queue)+"meta", layout.MetaCopyDatabase, layout.MetaInbox).Result()
	if err != nil {
		return "", false, js.conn.Fault("read the history's database of "+queue, err)
	}
	database, _ = values[0].(string)
	return database, values[1] != nil, nil
}

// QueuesWithHistory returns the queues of the cached catalog whose history is in a database.
func (js *Jobs) QueuesWithHistory(database string) []broker.QueueSettings {
	return js.dir.Now().SettingsWith(func(q *broker.QueueSettings) bool { return q.Jobs.History.Database == database })
}

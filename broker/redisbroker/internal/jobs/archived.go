package jobs

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
)

// A row of the history has fields as a record has them, so that one decoder reads both stores. Its detail also has these.
const (
	archivedHead     = "journal"  // a broker.JournalHead, as JSON
	archivedPages    = "pages"    // packed
	archivedEvents   = "events"   // packed: the type, position, attempt and data of each
	archivedTimeline = "timeline" // in place of the journal
)

// summaryFields are those that decode reads of a finished job, except for its input and result.
var summaryFields = []string{
	layout.FieldID, layout.FieldUID, layout.FieldState, layout.FieldMessage, layout.FieldAttempts, layout.FieldCreated, layout.FieldStarted,
	layout.FieldFinished, layout.FieldOwner, layout.FieldTrace, layout.FieldProgress, layout.FieldReason, layout.FieldDescription, layout.FieldErrors,
	layout.FieldDigest, layout.FieldParent, layout.FieldTook, layout.FieldResultType, layout.FieldPriority, layout.FieldRerunOf, layout.FieldRerunFrom,
	layout.FieldHeader, layout.FieldEndedBy, layout.FieldEarlyCancel,
}

var detailFields = []string{layout.FieldInput, layout.FieldResult, archivedHead, archivedPages, archivedEvents, archivedTimeline}

// Archived is a finished job on its way to or from the history.
type Archived struct {
	Job        broker.Job // with its input and result
	HidesInput bool       // its queue has keep_input: off
	fields     fields
}

func newArchived(f fields, hidesInput bool) *Archived {
	if hidesInput {
		delete(f, layout.FieldHeader)
		delete(f, layout.FieldInput)
	}
	if f["status"] = f[layout.FieldState]; f["status"] != string(broker.JobCompleted) {
		delete(f, layout.FieldResult)
	}
	return &Archived{Job: f.job(), HidesInput: hidesInput, fields: f}
}

func archivedFrom(row *jobhistory.Row, hidesInput bool) *Archived {
	f := fieldsOf(unpack(string(row.Summary)))
	maps.Copy(f, fieldsOf(unpack(string(row.Detail))))
	f[layout.FieldRerun] = row.RerunAs
	a := newArchived(f, hidesInput)
	a.Job.Archived = true
	return a
}

func (a *Archived) mayBeRestored() bool {
	return a.fields[layout.FieldApplied] != "" || a.fields[layout.FieldRestored] != ""
}

// CompleteFrom gives a job that a receipt has restored or ended what an earlier copy has of it. Receipts have no input and no output.
func (a *Archived) CompleteFrom(ctx context.Context, store jobhistory.Store, queue string) error {
	if !a.mayBeRestored() {
		return nil
	}
	row, err := store.Find(ctx, queue, a.Job.ID, a.Job.UID)
	if row == nil {
		return err
	}
	earlier := archivedFrom(row, a.HidesInput).fields
	if _, hasInput := a.fields[layout.FieldInput]; !hasInput {
		for _, name := range []string{layout.FieldHeader, layout.FieldInput} {
			if value, isSet := earlier[name]; isSet {
				a.fields[name] = value
			}
		}
	}
	if len(earlier[archivedEvents]) > len(a.fields[archivedEvents]) {
		a.fields[archivedEvents] = earlier[archivedEvents]
	}
	a.Job = a.fields.job()
	return nil
}

// Row encodes the job.
func (a *Archived) Row() jobhistory.Row {
	job := &a.Job
	row := jobhistory.Row{
		ID: job.ID, UID: job.UID, Number: numberOf(job.UID), Status: job.Status, Created: job.CreatedAt, Finished: job.FinishedAt,
		RerunOf: job.RerunOf, RerunAs: job.RerunAs, Text: jobhistory.TextOf(job), Summary: a.fields.pack(summaryFields), Detail: a.fields.pack(detailFields),
	}
	if adopted := a.fields[layout.FieldAdopted]; adopted != "" && adopted != randomOf(job.UID) {
		row.Replaces = "0-" + adopted
	}
	return row
}

// ReadJournal is as in Jobs.
func (a *Archived) ReadJournal(_ context.Context, _, _ string, first int, _ bool) (part model.JournalPart, err error) {
	if json.Unmarshal([]byte(a.fields[archivedHead]), &part.JournalHead) != nil {
		return part, broker.ErrUnknownJob.With("the history has no journal of job %q, because jobs.keep_input was off", a.Job.ID)
	}
	part.Now = a.fields.time("now")
	pages := unpack(a.fields[archivedPages])
	for _, page := range pages[min(first, len(pages)):] {
		part.Read = append(part.Read, []byte(page))
	}
	return part, nil
}

// ReplaceJournal keeps a timeline instead of the journal, which has the input.
func (a *Archived) ReplaceJournal(timeline []byte) {
	delete(a.fields, archivedHead)
	delete(a.fields, archivedPages)
	a.fields[archivedTimeline] = string(timeline)
}

// Timeline returns what ReplaceJournal was given, or nil.
func (a *Archived) Timeline() []byte { return a.fields.bytes(archivedTimeline) }

// Output returns all events after a position, or all for "".
func (a *Archived) Output(after string) model.JobOutputPage {
	start := position{uid: a.Job.UID}.String()
	page := model.JobOutputPage{Position: start}
	isFound := after == "" || after == start
	for e := range slices.Chunk(unpack(a.fields[archivedEvents]), 4) {
		if len(e) < 4 {
			break
		}
		page.Events = append(page.Events, model.JobOutput{Type: broker.OutputType(e[0]), Position: e[1], Attempt: int(record.Int(e[2])), Data: e[3]})
		if page.Position = e[1]; e[1] == after {
			page.Events, isFound = nil, true
		}
	}
	if !isFound {
		page.Events = slices.Insert(page.Events, 0, model.JobOutput{Type: broker.OutputReset, Position: start})
	}
	page.Events = append(page.Events, model.JobOutput{Type: broker.OutputEnd, Position: page.Position, Data: string(a.Job.Status)})
	return page
}

// FindArchived returns a job of the history, or ErrUnknownJob. Without a uid it takes that of the output position after, if there is one.
func (js *Jobs) FindArchived(ctx context.Context, store jobhistory.Store, queue, id, uid, after string) (*Archived, error) {
	e, err := js.dir.QueueEntry(ctx, queue)
	at, badPosition := startOf(model.JobOutputRead{UID: uid, After: after})
	if err = cmp.Or(err, badPosition); err != nil {
		return nil, err
	}
	row, err := store.Find(ctx, queue, id, at.uid)
	if err != nil {
		return nil, err
	}
	var a *Archived
	if row != nil {
		a = archivedFrom(row, e.Settings.Jobs.DropInput)
	}
	if a == nil || a.Job.ID != id {
		return nil, broker.ErrUnknownJob.With("queue %q has no job %q, in Redis or in its history: it has not arrived, is older than jobs.history.keep, "+
			"or was forgotten or lost", queue, id)
	}
	// The history learns of a rerun only when that has finished.
	if current, err := js.Job(ctx, queue, id, ""); err == nil && current.RerunOf == a.Job.UID {
		a.Job.RerunAs = current.UID
	}
	now, err := js.conn.Time(ctx, js.conn.Keys().Prefix(queue)+"meta")
	a.fields["now"] = strconv.FormatInt(now.UnixMilli(), 10)
	return a, err
}

// pack encodes the names and values of the fields that are set.
func (f fields) pack(names []string) []byte {
	packed := []byte{}
	for _, name := range names {
		if value, isSet := f[name]; isSet {
			packed = pack(packed, name, value)
		}
	}
	return packed
}

// pack appends strings, each after its length.
func pack(packed []byte, texts ...string) []byte {
	for _, text := range texts {
		packed = append(binary.AppendUvarint(packed, uint64(len(text))), text...)
	}
	return packed
}

// unpack stops at damage.
func unpack(packed string) (texts []string) {
	for packed != "" {
		length, n := binary.Uvarint([]byte(packed[:min(len(packed), binary.MaxVarintLen64)]))
		if n <= 0 || length > uint64(len(packed)-n) {
			break
		}
		end := n + int(length)
		texts, packed = append(texts, packed[n:end]), packed[end:]
	}
	return texts
}

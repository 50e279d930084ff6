package journal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/text/usertext"
)

// Rerun is a valid request to start a finished job again.
type Rerun struct {
	Request model.JobRerun

	job       *broker.Job
	old, next *Journal // nil without a journal, and for a rerun from the start
}

// Exists reports whether a job has a journal.
func Exists(job *broker.Job) bool { return job.Version+job.RerunFrom != "" }

// NewRerun checks opt against a job, read with its input, and its journal. That may be nil unless the job has one and opt names a step.
func NewRerun(job *broker.Job, history *Journal, opt api.RerunOptions) (*Rerun, error) {
	r := &Rerun{Request: model.JobRerun{Key: opt.Key, From: opt.From, Input: opt.Input}, job: job, old: history}
	switch {
	case job.DeadLettered && opt.Input != nil && Exists(job):
		return nil, broker.ErrJobStatus.With("job %q has a dead letter. To correct its input, cancel it and repeat this; "+
			"if the rerun is to keep steps, cancel with force, so that they are not undone", job.ID)
	case job.DeadLettered && opt.Input != nil:
		return nil, broker.ErrJobStatus.With("job %q has a dead letter. To correct its input, cancel it and repeat this", job.ID)
	case job.DeadLettered:
		return nil, broker.ErrJobStatus.With("job %q has a dead letter, so it can go on: retry it, or cancel it and then rerun it", job.ID)
	case !job.Status.Done():
		return nil, broker.ErrJobStatus.With("job %q is %s; wait for it or cancel it first", job.ID, job.Status)
	case opt.Input != nil && Exists(job) && breaksJSON(job.Input, *opt.Input):
		return nil, broker.ErrInvalid.With("the input of workflow %q is JSON, and the corrected one is not: check its quotes, commas and brackets", job.ID)
	case opt.From == "":
		return r, nil
	case history == nil:
		return nil, broker.ErrInvalid.With("job %q has no steps; rerun it as a whole", job.ID)
	}
	at, err := history.pointNamed(opt.From)
	if endedBeforeItsStep := errors.Is(err, broker.ErrInvalid) && opt.From == job.RerunFrom && history.HasOnlyKeptCalls(); endedBeforeItsStep {
		at, err = history.pointNamed(afterLastCall)
	}
	if err != nil {
		return nil, err
	}
	kept := history.Entries[:at.cut]
	if opt.Input != nil {
		if job.Input == nil || job.Input.Body == nil || !bytes.Equal(job.Input.Body, kept[0].Data) {
			return nil, broker.ErrInvalid.With("the steps of job %q did not run on a kept input: it has restarted, or its input is gone; "+
				"to correct the input, rerun it as a whole", job.ID)
		}
		kept = withInput(kept, *job.Input, *opt.Input)
	}
	next := history.before(at, kept)
	if opt.Input != nil && len(next.Children) > 0 {
		return nil, broker.ErrInvalid.With("a child that began beside %q would start again with what the old input gave it; "+
			"to correct the input, rerun from that child or an earlier step", opt.From)
	}
	if err := checkKeptSize(opt.From, next.Bytes); err != nil {
		return nil, err
	}
	page := next.Seal(len(next.Entries))
	position := Position{Stamp: next.Stamp, Behind: true}
	r.next = next
	r.Request.Journal = &model.JournalCommit{Page: page, Pages: 1, Bytes: next.Bytes, Signals: len(next.Unread), Position: position.Encode(next)}
	return r, nil
}

// breaksJSON finds a typing error in a correction. The rerun would fail before its first step, and yet replace the job as the one to rerun.
func breaksJSON(old *broker.Message, corrected []byte) bool {
	if old == nil {
		return false
	}
	body := bytes.TrimSpace(old.Body)
	isObjectOrArray := len(body) > 0 && (body[0] == '{' || body[0] == '[') && json.Valid(body)
	return isObjectOrArray && !json.Valid(usertext.TrimMark(corrected))
}

// withInput copies entries for another input. It drops the workers' fingerprints of what calls have captured, since a replay would find them changed.
func withInput(entries []Entry, start broker.Message, input []byte) []Entry {
	entries, start.Body = slices.Clone(entries), input
	entries[0].Data, entries[0].Number = input, InputType(&start)
	for i := range entries {
		var childOptions map[string]json.RawMessage
		switch e := &entries[i]; {
		case e.Kind == KindStep && !e.IsDialog() || e.Kind == KindUndo:
			e.Data = nil
		case e.Kind == KindSignal && e.Name == "" && json.Unmarshal(e.Data, &childOptions) == nil:
			delete(childOptions, "fingerprint")
			e.Data, _ = json.Marshal(childOptions) // it was just decoded
		}
	}
	return entries
}

// CheckRerunKey rejects an idempotency key for a job that is named only by its id.
func CheckRerunKey(ref api.JobRef, key string) error {
	if key != "" && ref.UID == "" {
		return broker.ErrInvalid.With("a rerun with an idempotency key needs the job's uid, since its id will name the new job")
	}
	return nil
}

// isCall reports whether command n is a step, sleep, wait for a signal or child.
func (j *Journal) isCall(n int) bool {
	kind := j.Command(n).Kind
	return kind == KindStep || kind == KindChild || kind.IsWait()
}

func (r *Rerun) keeps(n int) bool {
	return r.next != nil && n <= len(r.next.Commands) && !r.next.IsOpen(n)
}

// Steps divides the job's calls into those that the new job keeps, followed by its unread signals, and those that it makes again.
func (r *Rerun) Steps() (kept, repeated []api.JobStep) {
	kept, repeated = []api.JobStep{}, []api.JobStep{}
	if r.old == nil {
		return kept, repeated
	}
	names := r.old.callNames()
	for n := 1; n <= len(r.old.Commands); n++ {
		if !r.old.isCall(n) {
			continue
		}
		step := r.old.describe(n, r.job)
		if step.Name = names[n]; r.keeps(n) {
			kept = append(kept, step)
		} else {
			repeated = append(repeated, step)
		}
	}
	if r.next != nil {
		kept = append(kept, r.next.unreadSignals()...)
	}
	return kept, repeated
}

// Warnings names the steps whose effects may be missing or doubled after the rerun, and the signals that must be sent again.
func (r *Rerun) Warnings() (warnings []string) {
	if r.old == nil {
		return nil
	}
	var undone, kept, repeated, awaited, dropped []string
	unread := map[string]int{}
	for i := 0; r.next != nil && i < len(r.next.Unread); i++ {
		unread[r.next.Entries[r.next.Unread[i]].Name]++
	}
	names := r.old.callNames()
	for n := 1; n <= len(r.old.Commands); n++ {
		call := *r.old.Command(n)
		wasSignalled := call.Kind == KindAwait && !call.IsDialog() && r.old.Entries[r.old.Commands[n-1].outcome].Kind == KindResolved
		signal := call.Name
		call.Name = cmp.Or(names[n], call.Name)
		switch {
		case r.old.isUndoThatRan(n):
			undone = append(undone, call.String())
		case r.old.hasResult(n) && r.keeps(n):
			kept = append(kept, call.String())
		case r.old.hasResult(n), call.Kind == KindStep && !r.keeps(n) && RanWithoutResult(new(r.old.describe(n, r.job))):
			repeated = append(repeated, call.String())
		case wasSignalled && !r.keeps(n):
			if unread[signal]--; unread[signal] < 0 {
				awaited = append(awaited, call.String())
			}
		}
	}
	for _, index := range r.old.Unread {
		name := r.old.Entries[index].Name
		if unread[name]--; unread[name] < 0 && !r.old.Entries[index].IsDialog() {
			dropped = append(dropped, fmt.Sprintf("signal %q", name))
		}
	}
	slices.Reverse(kept) // an undo step most likely belongs to the last of them
	warnIf := func(applies bool, format string, lists ...[]string) {
		var names []any
		for _, list := range lists {
			applies, names = applies && len(list) > 0, append(names, english.FirstFew(list))
		}
		if applies {
			warnings = append(warnings, fmt.Sprintf(format, names...))
		}
	}
	warnIf(true, "%s has run and may have undone %s, which the rerun keeps and does not repeat; if so, start from an earlier step", undone, kept)
	warnIf(true, "the rerun repeats what has already succeeded, with new idempotency keys: %s", repeated)
	warnIf(r.Request.Input != nil, "the rerun keeps results that came from the old input: %s", kept)
	warnIf(r.next == nil, "a rerun as a whole keeps no signal, so it lacks %s; send that again, or rerun from a later step", slices.Concat(awaited, dropped))
	warnIf(r.next != nil, "the rerun waits again for %s; send that again, unless a repeated step causes it", awaited)
	warnIf(r.next != nil, "the rerun does not keep %s, which the job had not read; send that again, unless a repeated step causes it", dropped)
	return warnings
}

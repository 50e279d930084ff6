package journal

import (
	"net/url"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// These begin the key of a signal; see job/jobsignal.lua.
const (
	mustBeRead    = "must_"               // it is from a handler, a webhook or a start
	cameWithStart = mustBeRead + "start." // that start was a duplicate of this job's
)

// returnedProperty has the key of an unread signal that the next job with the id is to get; see job/handover.lua.
const returnedProperty = "parley.returned"

// drainedPrefix marks a name of Drained among the signal keys of a start entry.
const drainedPrefix = "\x00drained:"

// maxDrained bounds a job's record and its start entry. The names that were awaited last count.
const maxDrained = 100

// hasSignal also finds a repeat whose start was a duplicate, although the first one began the job.
func (j *Journal) hasSignal(key string) bool {
	if uid, found := strings.CutPrefix(key, cameWithStart); found {
		return j.signalKeys[key] || j.signalKeys[mustBeRead+uid]
	}
	return j.signalKeys[key]
}

// Drained returns the names whose last wait got no signal, also if that was before a restart.
func (j *Journal) Drained() (names []string) {
	var isDecided map[string]bool
	decide := func(name string, gotNothing bool) {
		if !isDecided[name] && gotNothing && len(names) < maxDrained {
			names = append(names, name)
		}
		PutLazily(&isDecided, name, true)
	}
	for n := len(j.Commands); n >= 1; n-- {
		if wait := j.Command(n); wait.Kind == KindAwait && !wait.IsDialog() {
			decide(wait.Name, j.IsOpen(n) || j.Entries[j.Commands[n-1].outcome].Kind == KindRejected)
		}
	}
	for key := range strings.FieldsSeq(j.Entries[0].Name) {
		if escaped, isMark := strings.CutPrefix(key, drainedPrefix); isMark {
			name, _ := url.QueryUnescape(escaped) // drainedMarks wrote it
			decide(name, true)
		}
	}
	return names
}

func isDrainedMark(key string) bool { return strings.HasPrefix(key, drainedPrefix) }

func (j *Journal) drainedMarks() (marks []string) {
	for _, name := range j.Drained() {
		marks = append(marks, drainedPrefix+url.QueryEscape(name))
	}
	return marks
}

// ReturnUnread returns effects that resend the unread signals from handlers, webhooks and starts, because the job is ending. They become dead
// letters, except those of a start whose name is in drained.
func (j *Journal) ReturnUnread(queue string, drained []string) []model.Effect {
	var unwanted, late []model.Effect
	for _, index := range j.Unread {
		signal := &j.Entries[index]
		effect := model.Effect{Kind: model.EffectSignal, Queue: queue, Text: signal.Name, Message: broker.Outgoing{MessageID: j.JobID, Body: signal.Data}}
		switch key := signal.SignalKey(); {
		case strings.HasPrefix(key, cameWithStart) && slices.Contains(drained, signal.Name):
			effect.Message.Properties = map[string]string{returnedProperty: key}
			late = append(late, effect)
		case strings.HasPrefix(key, mustBeRead):
			unwanted = append(unwanted, effect)
		}
	}
	slices.Reverse(late) // each goes to the front of the mail, which has the newer signals
	return append(late, unwanted...)
}

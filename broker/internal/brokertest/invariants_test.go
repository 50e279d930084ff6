package brokertest

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// sound is a queue with something in every place.
func sound() model.Snapshot {
	app := func(id string, n int64, place model.Place, lock string) model.StoredMessage {
		return model.StoredMessage{
			Message:  broker.Message{Ref: id, MessageID: id, SequenceNumber: n, Kind: broker.KindApp, SessionID: strings.TrimPrefix(lock, "s:")},
			Place:    place,
			LockName: lock,
		}
	}
	held := app("held", 3, model.PlaceHeld, "s:h")
	held.Holder = "r1"
	behind := app("behind", 4, model.PlaceBacklog, "s:h")
	failed := app("failed", 5, model.PlaceRetry, "s:p")
	failed.DeliveryCount = 1
	alone := app("alone", 8, model.PlaceHeld, "")
	alone.Holder = "r1"
	return model.Snapshot{
		Queue: "q", Status: broker.QueueActive,
		Messages: []model.StoredMessage{
			app("unread", 9, model.PlaceUnread, ""), app("free", 2, model.PlaceBacklog, "s:f"), held, behind, failed, alone,
			app("back", 6, model.PlaceBack, ""), app("rests", 7, model.PlaceRetry, ""), app("dead", 1, model.PlaceDead, ""),
		},
		Locks: map[string]model.Lock{"s:h": {Holder: "r1", More: true}, "s:f": {}, "s:p": {BackingOff: true}},
		Ready: []string{"s:f"},
		Retry: map[string]time.Time{"s:p": {}, "rests": {}},
		Readers: map[string]model.ReaderSnapshot{"r1": {Units: []model.UnitSnapshot{
			{Name: "s:h", Announced: true}, {Name: "alone", Slot: 1, Announced: true},
		}}},
		Attempts: 1,
		Counts:   broker.Counts{Ready: 4, Locked: 2, Retrying: 2, DeadLetter: 1},
	}
}

func TestViolationsOfASoundQueue(t *testing.T) {
	if v := Violations(sound()); len(v) > 0 {
		t.Errorf("a sound queue has violations: %q", v)
	}
}

func TestViolationsFindsEachFault(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*model.Snapshot)
		want  string
	}{
		"two places":        {func(s *model.Snapshot) { s.Messages = append(s.Messages, s.Messages[0]) }, "in two places"},
		"astray":            {func(s *model.Snapshot) { s.Messages[0].Place = model.PlaceAstray }, "nobody will ever deliver"},
		"same number":       {func(s *model.Snapshot) { s.Messages[0].SequenceNumber = 2 }, "one sequence number"},
		"no such reader":    {func(s *model.Snapshot) { delete(s.Readers, "r1") }, "which is no reader"},
		"other holder":      {func(s *model.Snapshot) { s.Locks["s:h"] = model.Lock{Holder: "r2", More: true} }, "but the lock of s:h"},
		"no record":         {func(s *model.Snapshot) { s.Readers["r1"] = model.ReaderSnapshot{} }, "has no record of"},
		"record of nothing": {func(s *model.Snapshot) { s.Messages[2].Place = model.PlaceBacklog }, "which it does not hold"},
		"not ready":         {func(s *model.Snapshot) { s.Ready = nil }, "s:f is free: true, but ready: false"},
		"ready but held":    {func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:h") }, "s:h is free: false, but ready: true"},
		"ready twice":       {func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:f") }, "ready without a lock, or twice"},
		"empty lock":        {func(s *model.Snapshot) { s.Locks["s:x"] = model.Lock{BackingOff: true}; s.Retry["s:x"] = time.Time{} }, "nothing waits"},
		"no more mark":      {func(s *model.Snapshot) { s.Locks["s:h"] = model.Lock{Holder: "r1"} }, "does not say that 1 more wait"},
		"no lock":           {func(s *model.Snapshot) { delete(s.Locks, "s:f"); s.Ready = nil }, "which has no lock"},
		"parked, not due":   {func(s *model.Snapshot) { delete(s.Retry, "s:p") }, "s:p is parked: true, but in retry: false"},
		"rests for ever":    {func(s *model.Snapshot) { delete(s.Retry, "rests") }, "a pause that nobody keeps"},
		"pause of nothing":  {func(s *model.Snapshot) { s.Retry["gone"] = time.Time{} }, "which does not wait"},
		"counter":           {func(s *model.Snapshot) { s.Counts.Ready++ }, "counter ready is 5"},
		"leaked attempts":   {func(s *model.Snapshot) { s.Attempts++ }, "2 records of failed attempts"},
		"asleep":            {func(s *model.Snapshot) { s.Asleep = true }, "readers sleep, but"},
		"backlog order": {func(s *model.Snapshot) {
			m := s.Messages[1]
			m.Ref, m.MessageID, m.SequenceNumber = "older", "older", 0
			s.Messages = append(s.Messages, m)
		}, "stands behind"},
		"wrong group": {func(s *model.Snapshot) {
			s.Messages[1].Conversation = "c"
			s.Conversations = map[string]string{"c": "g:other"}
		}, "its conversation belongs to"},
	} {
		t.Run(name, func(t *testing.T) {
			s := sound()
			c.spoil(&s)
			if v := strings.Join(Violations(s), "\n"); !strings.Contains(v, c.want) {
				t.Errorf("got %q, want a line with %q", v, c.want)
			}
		})
	}
}

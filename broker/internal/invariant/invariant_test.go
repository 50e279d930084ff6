package invariant_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/internal/brokertest/wholecheck"
	. "parley/broker/internal/invariant"
	"parley/internal/model"
)

func row(id string, n int64, place model.Place, lock, holder string) model.StoredMessage {
	return model.StoredMessage{
		Message: broker.Message{Ref: id, MessageID: id, SequenceNumber: n, Kind: broker.KindApp}, Place: place, LockName: lock, Holder: holder,
	}
}

// sound is a queue with something in every place and a group in every state.
func sound() model.Snapshot {
	failed := row("failed", 5, model.PlaceRetry, "s:rests", "")
	failed.DeliveryCount = 1
	return model.Snapshot{
		Queue: "q", Status: broker.QueueActive,
		Messages: []model.StoredMessage{
			row("free", 2, model.PlaceBacklog, "s:free", ""), row("held", 3, model.PlaceHeld, "s:held", "r1"), row("behind", 4, model.PlaceBacklog, "s:held", ""),
			failed, row("up", 10, model.PlaceBacklog, "s:up", ""), row("back", 6, model.PlaceBack, "", ""), row("rests", 7, model.PlaceRetry, "", ""),
			row("alone", 8, model.PlaceHeld, "", "r1"), row("unread", 9, model.PlaceUnread, "", ""), row("later", 11, model.PlaceScheduled, "", ""),
			row("dead", 1, model.PlaceDead, "", ""), row("free", 0, model.PlaceTransit, "", ""), row("free", 0, model.PlaceRetained, "", ""),
		},
		Locks:   map[string]model.Lock{"s:free": {}, "s:held": {Holder: "r1", More: true}, "s:rests": {BackingOff: true}, "s:up": {Parked: true}},
		Ready:   []string{"s:free"},
		Parked:  map[string][]int64{"s:up": {1}},
		Retry:   map[string]time.Time{"s:rests": {}, "rests": {}},
		Readers: map[string]model.ReaderSnapshot{"r1": {Units: []model.UnitSnapshot{{Name: "s:held"}, {Name: "alone", Slot: 1}}}},
		Counts:  broker.Counts{Ready: 5, Locked: 2, Retrying: 2, Scheduled: 1, DeadLetter: 1, Transmission: 1}, Attempts: 1,
	}
}

// find is the place of a message in a Snapshot.
func find(s *model.Snapshot, id string) *model.StoredMessage {
	return &s.Messages[slices.IndexFunc(s.Messages, func(m model.StoredMessage) bool { return m.Ref == id })]
}

// broken has for each rule a queue that breaks it and no other, with what audit and tests say of it.
var broken = []struct {
	rule         Rule
	spoil        func(*model.Snapshot)
	audit, tests string
}{
	{
		Placed, func(s *model.Snapshot) { find(s, "unread").Place = model.PlaceAstray; s.Counts.Ready-- },
		"message unread is where it can be delivered or has been consumed: want a place, got astray",
		"nobody will ever deliver unread (#9 astray)",
	},
	{
		OnePlace, func(s *model.Snapshot) { s.Messages = append(s.Messages, *find(s, "unread")); s.Counts.Ready++ },
		"message unread is in one place: want one place, got also unread",
		"in two places: unread (#9 unread) and unread (#9 unread)",
	},
	{
		MessageHeld, func(s *model.Snapshot) {
			find(s, "alone").Holder = "r2"
			s.Readers["r1"] = model.ReaderSnapshot{Units: s.Readers["r1"].Units[:1]}
		},
		"message alone is held by a registered reader: want a reader, got r2",
		`alone (#8 held) is held by "r2", which is no reader`,
	},
	{
		OneNumber, func(s *model.Snapshot) { find(s, "unread").SequenceNumber = 2 },
		"message unread has a number of its own: want another number, got 2",
		"two messages have one sequence number: free (#2 backlog) and unread (#2 unread)",
	},
	{
		Grouped, func(s *model.Snapshot) { find(s, "back").Place = model.PlaceBacklog },
		"message back waits in the backlog of a group: want a group, got none",
		"in a backlog of no group: back (#6 backlog)",
	},
	{
		OwnGroup, func(s *model.Snapshot) {
			find(s, "free").Conversation = "c"
			s.Conversations = map[string]string{"c": "g:other"}
		},
		"message free waits in the backlog of its group: want g:other, got s:free",
		"free (#2 backlog) is in the backlog of s:free, its conversation belongs to g:other",
	},
	{
		InOrder, func(s *model.Snapshot) {
			s.Messages = append(s.Messages, row("older", 0, model.PlaceBacklog, "s:free", ""))
			s.Counts.Ready++
		},
		"message older stands in its backlog by its number: want 0, got 2",
		"older (#0 backlog) stands behind #2 in its backlog",
	},
	{
		HolderHasLock, func(s *model.Snapshot) {
			find(s, "held").Holder = "r2"
			units := s.Readers["r1"].Units
			s.Readers["r1"], s.Readers["r2"] = model.ReaderSnapshot{Units: units[1:]}, model.ReaderSnapshot{Units: units[:1]}
		},
		"who holds message held has the lock of s:held: want r2, got r1",
		`held (#3 held) is held by "r2", but the lock of s:held by "r1"`,
	},
	{
		Recorded, func(s *model.Snapshot) { s.Readers["r1"] = model.ReaderSnapshot{Units: s.Readers["r1"].Units[:1]} },
		"the holder of message alone has a record of it: want alone, got none",
		`alone (#8 held) is held by "r1", which has no record of alone`,
	},
	{
		RecordHeld, func(s *model.Snapshot) {
			s.Readers["r1"] = model.ReaderSnapshot{Units: append(s.Readers["r1"].Units, model.UnitSnapshot{Name: "gone"})}
		},
		"reader r1 holds what it has records of: want what it holds, got gone",
		"reader r1 has a record of gone, which it does not hold",
	},
	{
		PauseKept, func(s *model.Snapshot) { delete(s.Retry, "rests") },
		"message rests rests while its pause runs: want a pause, got none",
		"rests (#7 retry) waits for a pause that nobody keeps",
	},
	{
		Awake, func(s *model.Snapshot) {
			s.Asleep = true
			find(s, "free").Ended, find(s, "unread").Ended = true, true
			s.Counts.Ready -= 2
		},
		"readers are woken for message back: want awake, got asleep",
		"readers sleep, but back (#6 back) can be delivered",
	},

	{
		BacklogCounted, func(s *model.Snapshot) { s.Locks["s:held"] = model.Lock{Holder: "r1"} },
		"lock of s:held counts its backlog: want 1, got 0",
		"the lock of s:held does not say that 1 more wait",
	},
	{
		BacklogLocked, func(s *model.Snapshot) { delete(s.Locks, "s:free"); s.Ready = nil },
		"the backlog of s:free has a lock: want a lock, got none",
		"1 messages wait in the backlog of s:free, which has no lock",
	},
	{
		ReadyLocked, func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:x") },
		"ready group s:x has a backlog: want a lock, got none",
		"ready without a lock, or twice: s:x",
	},
	{
		LockHeld, func(s *model.Snapshot) { s.Locks["s:x"] = model.Lock{Holder: "r2"} },
		"lock of s:x is held by a registered reader: want a reader, got r2",
		`the lock of s:x is held by "r2", which is no reader`,
	},
	{
		LockUsed, func(s *model.Snapshot) { s.Locks["s:x"] = model.Lock{Holder: "r1"} },
		"the holder of s:x has a message of it: want 1 or more, got 0",
		"the lock of s:x is held, but no message of it is",
	},
	{
		LockShared, func(s *model.Snapshot) {
			s.Locks["s:held"] = model.Lock{Holder: "r1", More: true, Shared: []string{"r1", "r2"}}
		},
		"the lock of s:held is shared by the tokens that hold messages of it, and has the first: want [r1 r2], got r1, 1 messages",
		`the lock of s:held is held by "r1" and shared by [r1 r2], but 1 messages of it are held`,
	},
	{
		HeldNotReady, func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:held") },
		"group s:held is held, so it is not ready: want not ready, got ready",
		"s:held is free: false, but ready: true",
	},
	{
		FreeIsReady, func(s *model.Snapshot) { s.Ready = nil },
		"group s:free has a backlog and is free, so it is ready: want ready, got {Holder: BackingOff:false Parked:false More:false Shared:[]}",
		"s:free is free: true, but ready: false",
	},
	{
		Rests, func(s *model.Snapshot) { s.Retry["s:free"] = time.Time{} },
		"group s:free rests if and only if its pause runs: want true, got false",
		"s:free is parked: false, but in retry: true",
	},
	{
		PauseUsed, func(s *model.Snapshot) { s.Retry["gone"] = time.Time{} },
		"a pause is kept for what rests: want gone, got nothing rests",
		"a pause is kept for gone, which does not wait",
	},
	{
		HeldUpAlone, func(s *model.Snapshot) { s.Retry["s:up"] = time.Time{} },
		"group s:up is held up by a dead letter, so it neither rests nor is ready: want false, got true",
		"s:up is parked: false, but in retry: true",
	},
	{
		HeldUpAlone, func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:up") },
		"group s:up is held up by a dead letter, so it neither rests nor is ready: want false, got true",
		"s:up is free: false, but ready: true",
	},
	{
		HeldUpLocked, func(s *model.Snapshot) { s.Parked["s:free"] = []int64{1} },
		"group s:free is held up, and its lock says so: want !, got {Holder: BackingOff:false Parked:false More:false Shared:[]}",
		"s:free is held up by [1], but its lock is {Holder: BackingOff:false Parked:false More:false Shared:[]}",
	},
	{
		HeldUpByDead, func(s *model.Snapshot) { s.Parked["s:up"] = []int64{1, 99} },
		"what holds up s:up is a dead letter: want 99, got none",
		"s:up is held up by #99, which is no dead letter",
	},
	{
		HeldUpBySome, func(s *model.Snapshot) { delete(s.Parked, "s:up") },
		"a dead letter holds up s:up: want one or more, got none",
		"s:up is held up by nothing",
	},
	{
		OneState, func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:rests") },
		"group s:rests is held, or rests, or is held up, or is free: want one state, got free: false, but ready: true",
		"s:rests is free: false, but ready: true",
	},
	{
		OneState, func(s *model.Snapshot) { s.Retry["s:held"] = time.Time{} },
		"group s:held is held, or rests, or is held up, or is free: want one state, got parked: false, but in retry: true",
		"s:held is parked: false, but in retry: true",
	},
	{
		OneState, func(s *model.Snapshot) { s.Locks["s:held"] = model.Lock{Holder: "r1", More: true, BackingOff: true} },
		"group s:held is held, or rests, or is held up, or is free: want one state, got held and parked",
		"s:held is held and parked",
	},
	{
		OneState, func(s *model.Snapshot) { s.Locks["s:up"] = model.Lock{BackingOff: true, Parked: true} },
		"group s:up is held, or rests, or is held up, or is free: want one state, got parked and held up",
		"s:up is parked and held up",
	},
	{
		LockNeeded, func(s *model.Snapshot) { s.Locks["s:x"] = model.Lock{BackingOff: true}; s.Retry["s:x"] = time.Time{} },
		"group s:x has a lock while it is held or something waits: want something that waits, got nothing",
		"s:x has a lock, but nobody holds it and nothing waits",
	},
	{
		ReadyOnce, func(s *model.Snapshot) { s.Ready = append(s.Ready, "s:free") },
		"group s:free is ready once: want once, got twice",
		"ready without a lock, or twice: s:free",
	},

	{
		Counted, func(s *model.Snapshot) { s.Counts.Transmission = 4 },
		"counter tx equals the messages in transmission: want 1, got 4",
		"counter transmission is 4, but there are 1",
	},
	{
		Expiring, func(s *model.Snapshot) { n := int64(1); s.Expiring = &n },
		"what has a time to live is listed, so that it ends without a receiver: want 0, got 1",
		"1 messages are listed to expire, but 0 have a time to live",
	},
	{
		Attempts, func(s *model.Snapshot) { s.Attempts++ },
		"attempts are kept for messages that failed: want 1, got 2",
		"2 records of failed attempts, but only 1 messages have failed",
	},
}

func TestASoundQueueKeepsAllRules(t *testing.T) {
	if d := wholecheck.Check(sound()); len(d) > 0 {
		t.Errorf("a sound queue has differences: %v", d)
	}
}

// told is how the tables write a difference as audit tells it.
func told(d Difference) string { return fmt.Sprintf("%s: want %s, got %s", d.Rule, d.Want, d.Got) }

func TestEachRuleIsAskedOfASnapshot(t *testing.T) {
	for _, c := range broken {
		t.Run(c.rule.Words, func(t *testing.T) {
			s := sound()
			c.spoil(&s)
			found := wholecheck.Check(s)
			if len(found) != 1 || found[0].Broken != c.rule {
				t.Fatalf("got %v, want a breach of this rule alone", found)
			}
			if d := found[0]; told(d) != c.audit || d.String() != c.tests || d.Queue != "q" {
				t.Errorf("got %+v\n%s\n%s\nwant\n%s\n%s", d, told(d), d, c.audit, c.tests)
			}
		})
	}
}

// unseen has the rules whose breach no Snapshot shows.
var unseen = []struct {
	rule   Rule
	about  About
	counts broker.Counts // as they are right, with one scheduled row
	want   string
}{
	{Stored, About{}, broker.Counts{Scheduled: 1}, "a queue of the directory is stored: want its keys, got none"},
	{Listed, About{Group: "s:a", Ref: "9-0"}, broker.Counts{Scheduled: 1}, "backlog of s:a names messages that are there: want message 9-0, got none"},
	{ByNumber, About{Ref: "9-0"}, broker.Counts{Scheduled: 1}, "deferred message 9-0 is there: want message 9-0, got none"},
	{CameBack, About{Ref: "9-0"}, broker.Counts{Scheduled: 1}, "what waits again is there: want message 9-0, got none"},
	{
		Pending,
		About{Lane: "5", Ref: "9-0", Reader: "r1"},
		broker.Counts{Scheduled: 1},
		"a pending entry of lane 5 is there: want message 9-0, got none, pending for r1",
	},
	{Scheduled, About{Ref: "7"}, broker.Counts{}, "scheduled message 7 is there: want a message, got none"},
	{Instant, About{Ref: "7"}, broker.Counts{Scheduled: 2}, "scheduled message 7 has an instant: want an instant, got none"},
}

func TestWhatNoSnapshotShows(t *testing.T) {
	scheduled := row("7", 7, model.PlaceScheduled, "", "")
	none := func(func(Group) bool) {}
	for _, c := range unseen {
		k := NewChecker("q", nil)
		k.Row(&scheduled)
		k.Missing(c.rule, c.about)
		if d := k.End(Rest{Groups: none, Counts: c.counts}); len(d) != 1 || d[0].Broken != c.rule || told(d[0]) != c.want {
			t.Errorf("got %+v, want %s", d, c.want)
		}
	}
	k := NewChecker("q", nil)
	k.Row(&scheduled)
	listed := int64(3)
	d := k.End(Rest{Groups: none, Counts: broker.Counts{Scheduled: 1}, Index: &listed})
	if len(d) != 1 || d[0].Broken != Indexed || told(d[0]) != "the index of a sub-queue lists its messages: want 1, got 3" || k.Messages() != 1 {
		t.Errorf("an index that lists too much: got %+v", d)
	}
}

// Each rule has a test above, and its guarantee stands in broker/internal/brokertest/rules.md.
func TestRulesAreComplete(t *testing.T) {
	page, err := os.ReadFile("../brokertest/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	tested := map[Rule]bool{Indexed: true}
	for _, c := range broken {
		tested[c.rule] = true
	}
	for _, c := range unseen {
		tested[c.rule] = true
	}
	for _, r := range Rules() {
		if !tested[r] {
			t.Errorf("no test breaks %q", r.Words)
		}
		if !strings.Contains(string(page), "\n| "+r.Code+" | ") {
			t.Errorf("%q belongs to %s, which broker/internal/brokertest/rules.md does not have", r.Words, r.Code)
		}
	}
}

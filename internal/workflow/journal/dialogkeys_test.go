package journal

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/sdk/abi"
)

const bothKeysMarks = NamedKeysMark + " " + DialogKeysMark

// branchingJob plays a function with parallel branches. A call is "KIND NAME", and a third word tells it from others of that name.
type branchingJob struct {
	*Journal
	branches [][]string
	open     []int             // by branch: its open command
	keys     map[string]string // of the calls so far
	reply    string            // that a receive gets
}

func startBranches(marks, reply string, branches ...[]string) *branchingJob {
	job := &branchingJob{Journal: New("o"), branches: slices.Clone(branches), open: make([]int, len(branches)), keys: map[string]string{}, reply: reply}
	job.Add(Entry{Kind: KindStart, Text: "seed", Name: marks})
	for branch := range branches {
		job.callNext(branch)
	}
	return job
}

func (job *branchingJob) callNext(branch int) {
	if job.open[branch] = 0; len(job.branches[branch]) == 0 {
		return
	}
	call := job.branches[branch][0]
	words := strings.Fields(call)
	dialog := abi.DialogPrefix + "1:" + words[1]
	entry := map[string]Entry{
		"step": {Kind: KindStep, Name: words[1]}, "child": {Kind: KindChild, Name: words[1]},
		"send": {Kind: KindStep, Name: dialog, Data: []byte("{}")}, "end": {Kind: KindStep, Name: dialog, Data: []byte(`{"end": true}`)},
		"receive": {Kind: KindAwait, Name: dialog}, "flush": {Kind: KindAwait, Name: dialog, Data: []byte(abi.DialogFlush)},
	}[words[0]]
	job.Add(entry)
	if job.branches[branch], job.open[branch] = job.branches[branch][1:], len(job.Commands); entry.Kind != KindAwait {
		job.keys[call] = job.Key(len(job.Commands))
	}
}

// advance ends the branch's open call, and makes its next.
func (job *branchingJob) advance(branch int) {
	outcome := Entry{Kind: KindResolved, Command: job.open[branch]}
	switch call := job.Command(outcome.Command); {
	case call.IsFlush(), call.Kind == KindAwait && job.reply == "":
		outcome.Kind, outcome.Text = KindRejected, abi.RejectTimeout
	case call.Kind == KindAwait:
		job.Add(Entry{Kind: KindSignal, Name: call.Name, Text: fmt.Sprint(outcome.Command), Data: []byte(job.reply)})
		outcome.Number = int64(len(job.Entries) - 1)
	}
	job.Add(outcome)
	job.callNext(branch)
}

// finish advances the branches in that order. It returns all keys, with those that follow the branches.
func (job *branchingJob) finish(order ...int) map[string]string {
	for _, branch := range order {
		job.advance(branch)
	}
	job.branches[0] = []string{"child ship"}
	job.callNext(0)
	job.Add(Entry{Kind: KindRestart})
	job.keys["the seed after a restart"] = job.Restarted(1).Entries[0].KeySeed()
	return job.keys
}

// interleavings returns each order of so many calls of two branches.
func interleavings(first, second int) (orders [][]int) {
	if first == 0 || second == 0 {
		return [][]int{append(slices.Repeat([]int{0}, first), slices.Repeat([]int{1}, second)...)}
	}
	for branch, rests := range [][][]int{interleavings(first-1, second), interleavings(first, second-1)} {
		for _, rest := range rests {
			orders = append(orders, append([]int{branch}, rest...))
		}
	}
	return orders
}

func TestNoOrderOrContentOfRepliesChangesAKey(t *testing.T) {
	list := func(calls string) []string { return strings.Split(calls, ", ") }
	for name, branches := range map[string][2][]string{
		"a request beside steps":    {list("send stock, receive stock"), list("step check, step charge, child mail")},
		"several requests":          {list("send stock 1, receive stock, send stock 2, receive stock, send stock 3, end stock"), list("step check, step charge")},
		"a dialog after a step":     {list("step plan, send stock 1, send stock 2, flush stock, end stock"), list("step check, step charge")},
		"a dialog in each branch":   {list("send stock 1, receive stock, send stock 2, step pack"), list("send bank 1, receive bank, send bank 2, send bank 3")},
		"a dialog after the other":  {list("send stock, receive stock, send bank, receive bank"), list("step check")},
		"no branch beside a dialog": {list("send stock, receive stock, step charge, child mail"), nil},
	} {
		var want map[string]string
		for _, order := range interleavings(len(branches[0]), len(branches[1])) {
			for _, reply := range []string{"message\nno. 1", "message\nno. 2", "end\n", "error 127\nmessage 5", ""} {
				got := startBranches(bothKeysMarks, reply, branches[:]...).finish(order...)
				if want == nil {
					want = got
				}
				if !maps.Equal(got, want) {
					t.Errorf("%s: the order %v and the reply %q give the keys\n%v, want\n%v", name, order, reply, got, want)
					break
				}
			}
		}
		if keys := slices.Sorted(maps.Values(want)); len(slices.Compact(keys)) != len(want) {
			t.Errorf("%s: calls share a key: %v", name, want)
		}
	}
}

func TestAChildAfterReceivesKeepsItsIDHoweverManyTimedOut(t *testing.T) {
	idAfter := func(calls ...string) string {
		return startBranches(bothKeysMarks, "", calls).finish(make([]int, len(calls))...)["child ship"]
	}
	if once, twice := idAfter("send stock", "receive stock"), idAfter("send stock", "receive stock", "receive stock"); once != twice {
		t.Errorf("the key %s became %s", once, twice)
	}
}

func TestTwinsDoNotPassEachOtherTheKeysOfADialog(t *testing.T) {
	first := startBranches(bothKeysMarks, "", []string{"step check a", "send stock 1", "send stock 2"}, []string{"step check b"}).finish(0, 0, 0, 1)
	second := startBranches(bothKeysMarks, "", []string{"step check a"}, []string{"step check b", "send stock 1", "send stock 2"}).finish(1, 1, 1, 0)
	for _, call := range []string{"send stock 1", "send stock 2"} {
		if first[call] == second[call] {
			t.Errorf("%s has one key in either branch", call)
		}
	}
}

func TestAJobWithoutMarksHasKeysByNumber(t *testing.T) {
	got := startBranches("", "", []string{"step charge", "step ship"}).finish(0, 0)
	if want := model.IdempotencyKey("seed", "2", "ship"); got["step ship"] != want {
		t.Errorf("got %v, want %s for the second step", got, want)
	}
}

func TestAJobOfRelease08KeepsItsKeysBesideADialog(t *testing.T) {
	requests := []string{"send stock 1", "receive stock", "send stock 2", "send stock 3"}
	got := startBranches(NamedKeysMark, "message\nreserved", requests, []string{"step check", "step charge"}).finish(0, 0, 1, 0, 0, 1)
	want := map[string]string{ // computed by that release
		"child ship":               "eb56b1c2-905c-4904-b880-a01dd248c4a5",
		"send stock 1":             "e6268d15-3577-4537-bf07-3e046aac3eee",
		"send stock 2":             "36020720-77b3-4cfe-80bd-07651b860a29",
		"send stock 3":             "fbe50964-8d40-40c4-a9d4-94d2e216c7f3",
		"step charge":              "1fc94afa-0b55-4634-9242-a8083b8c646e",
		"step check":               "bd018673-4b5a-41d5-99f5-8ced0e4111ce",
		"the seed after a restart": "6f3a59b2-26d6-42f8-9981-236f0cf9d367",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}

func TestARestartKeepsTheKeysOfDialogs(t *testing.T) {
	for _, marks := range []string{NamedKeysMark, bothKeysMarks} {
		job := startBranches(marks, "")
		job.Add(Entry{Kind: KindRestart})
		if got := job.Restarted(1).Entries[0].Name; got != marks {
			t.Errorf("the marks %q became %q", marks, got)
		}
	}
}

package journal

import "testing"

func startedWithNamedKeys() *Journal {
	j := New("o")
	j.Add(Entry{Kind: KindStart, Text: "seed", Name: WithMessageType("order", NamedKeysMark)})
	return j
}

func TestChildrenOfParallelBranchesKeepTheirIDs(t *testing.T) {
	idsAfter := func(checks ...int) map[int]string {
		j, ids := startedWithNamedKeys(), map[int]string{}
		j.Add(Entry{Kind: KindStep, Name: "check 1"})
		j.Add(Entry{Kind: KindStep, Name: "check 2"})
		for _, check := range checks {
			j.Add(Entry{Kind: KindResolved, Command: check})
			j.Add(Entry{Kind: KindChild, Name: "after " + j.Command(check).Name})
			ids[check] = j.ChildID(len(j.Commands))
		}
		return ids
	}
	if first, second := idsAfter(1, 2), idsAfter(2, 1); first[1] != second[1] || first[2] != second[2] {
		t.Errorf("the ids %v became %v", first, second)
	}
}

func TestChildrenBeforeAnyBranchHaveTheIDsOfOlderReleases(t *testing.T) {
	named, numbered := startedWithNamedKeys(), started()
	for _, e := range []Entry{{Kind: KindStep, Name: "plan"}, {Kind: KindResolved, Command: 1}, {Kind: KindChild, Name: "part"}, {Kind: KindChild, Name: "part"}} {
		named.Add(e)
		numbered.Add(e)
	}
	if named.ChildID(3) != numbered.ChildID(3) {
		t.Errorf("the id is %s, want %s", named.ChildID(3), numbered.ChildID(3))
	}
}

func TestARestartKeepsTheKindOfKeys(t *testing.T) {
	for _, j := range []*Journal{startedWithNamedKeys(), started()} {
		for range keptSignalKeys + 1 {
			j.Add(Entry{Kind: KindSignal, Name: "go", Text: "key"})
		}
		j.Add(Entry{Kind: KindRestart})
		if next := j.Restarted(1); next.keys.isNamed != j.keys.isNamed || next.MessageType() != j.MessageType() {
			t.Errorf("the start %q became %q", j.Entries[0].Name, next.Entries[0].Name)
		}
	}
}

func TestKeysPassToTheSameSignalOnly(t *testing.T) {
	identitiesAfter := func(signalKey, item string) [3]string {
		j := startedWithNamedKeys()
		j.Add(Entry{Kind: KindAwait, Name: "add"})
		j.Add(Entry{Kind: KindSignal, Name: "add", Text: signalKey, Data: []byte(item)})
		j.Add(Entry{Kind: KindResolved, Command: 1, Number: int64(len(j.Entries) - 1)})
		j.Add(Entry{Kind: KindStep, Name: "charge"})
		j.Add(Entry{Kind: KindChild, Name: "ship"})
		j.Add(Entry{Kind: KindRestart})
		return [3]string{j.Key(2), j.ChildID(3), j.Restarted(1).Entries[0].Text}
	}
	lamp := identitiesAfter("lost", "lamp")
	if again := identitiesAfter("sent again", "lamp"); again != lamp {
		t.Errorf("the same signal gives %q, and then %q", lamp, again)
	}
	for i, identity := range identitiesAfter("next", "piano") {
		if identity == lamp[i] {
			t.Errorf("the piano has the lamp's %s", [...]string{"step key", "child", "keys after a restart"}[i])
		}
	}
}

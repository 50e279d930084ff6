package workflow

import "testing"

func startedWithNamedKeys() *Journal {
	j := newJournal("o")
	j.add(entry{kind: kindStart, text: "seed", name: withMessageType("order", namedKeysMark)})
	return j
}

func TestChildrenOfParallelBranchesKeepTheirIDs(t *testing.T) {
	idsAfter := func(checks ...int) map[int]string {
		j, ids := startedWithNamedKeys(), map[int]string{}
		j.add(entry{kind: kindStep, name: "check 1"})
		j.add(entry{kind: kindStep, name: "check 2"})
		for _, check := range checks {
			j.add(entry{kind: kindResolved, command: check})
			j.add(entry{kind: kindChild, name: "after " + j.command(check).name})
			ids[check] = j.childID(len(j.commands))
		}
		return ids
	}
	if first, second := idsAfter(1, 2), idsAfter(2, 1); first[1] != second[1] || first[2] != second[2] {
		t.Errorf("the ids %v became %v", first, second)
	}
}

func TestChildrenBeforeAnyBranchHaveTheIDsOfOlderReleases(t *testing.T) {
	named, numbered := startedWithNamedKeys(), started()
	for _, e := range []entry{{kind: kindStep, name: "plan"}, {kind: kindResolved, command: 1}, {kind: kindChild, name: "part"}, {kind: kindChild, name: "part"}} {
		named.add(e)
		numbered.add(e)
	}
	if named.childID(3) != numbered.childID(3) {
		t.Errorf("the id is %s, want %s", named.childID(3), numbered.childID(3))
	}
}

func TestARestartKeepsTheKindOfKeys(t *testing.T) {
	for _, j := range []*Journal{startedWithNamedKeys(), started()} {
		for range keptSignalKeys + 1 {
			j.add(entry{kind: kindSignal, name: "go", text: "key"})
		}
		j.add(entry{kind: kindRestart})
		if next := j.restarted(1); next.keys.isNamed != j.keys.isNamed || next.messageType() != j.messageType() {
			t.Errorf("the start %q became %q", j.entries[0].name, next.entries[0].name)
		}
	}
}

func TestKeysPassToTheSameSignalOnly(t *testing.T) {
	identitiesAfter := func(signalKey, item string) [3]string {
		j := startedWithNamedKeys()
		j.add(entry{kind: kindAwait, name: "add"})
		j.add(entry{kind: kindSignal, name: "add", text: signalKey, data: []byte(item)})
		j.add(entry{kind: kindResolved, command: 1, number: int64(len(j.entries) - 1)})
		j.add(entry{kind: kindStep, name: "charge"})
		j.add(entry{kind: kindChild, name: "ship"})
		j.add(entry{kind: kindRestart})
		return [3]string{j.key(2), j.childID(3), j.restarted(1).entries[0].text}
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

package journal

import (
	"testing"

	"parley/sdk/abi"
)

func TestDroppingCommandsKeepsSignalsResultsAndKeys(t *testing.T) {
	j := New("job")
	for _, e := range []Entry{
		{Kind: KindStart, Name: NamedKeysMark},
		{Kind: KindAwait, Name: "approved"},
		{Kind: KindChild, Name: "ship"},
		{Kind: KindStep, Name: "screen"},
		{Kind: KindSignal, Name: "approved", Text: "1", Data: []byte("read")},
		{Kind: KindSignal, Name: "later", Text: "2", Data: []byte("unread")},
		{Kind: KindResolved, Command: 1, Number: 4},
	} {
		j.Add(e)
	}
	short := j.FirstCommands(j.FixedCommands())
	if len(short.Commands) != 2 || short.ChildID(2) != j.ChildID(2) {
		t.Fatalf("the entries are %+v", short.Entries)
	}
	read, unread := short.Result(&short.Entries[5]), short.Entries[short.Unread[0]].Data
	if string(read) != "read" || string(unread) != "unread" {
		t.Errorf("the wait has got %q, and %q is left", read, unread)
	}
	if j.Add(Entry{Kind: KindCancel}); j.FixedCommands() != 3 {
		t.Error("a workflow that is being undone may lose a command")
	}
}

func TestDroppingCommandsKeepsADialogThatHasBegun(t *testing.T) {
	const stock, fraud = abi.DialogPrefix + "1:stock", abi.DialogPrefix + "2:fraud"
	j := New("job")
	for _, e := range []Entry{
		{Kind: KindStart, Name: NamedKeysMark},
		{Kind: KindStep, Name: stock, Data: []byte(`{"service": "Stock"}`)},
		{Kind: KindResolved, Command: 1},
		{Kind: KindStep, Name: fraud, Data: []byte(`{"service": "Fraud"}`)},
		{Kind: KindSignal, Name: stock, Text: "1", Data: []byte("message answer\nreserved")},
	} {
		j.Add(e)
	}
	short := j.FirstCommands(j.FixedCommands())
	if len(short.OpenDialogs) != 1 || short.OpenDialogs[0].ID == "" || short.OpenDialogs[0].ID != j.Dialog(stock).ID || len(short.Unread) != 1 {
		t.Errorf("the entries are %+v", short.Entries)
	}
}

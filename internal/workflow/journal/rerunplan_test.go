package journal

import (
	"testing"

	"parley/api"
	"parley/broker"
)

func TestACorrectedInputDropsWhatCameFromTheOldOne(t *testing.T) {
	j := New("a")
	for _, e := range []Entry{
		{Kind: KindStart, Data: []byte("old")},
		{Kind: KindStep, Name: "charge", Data: []byte("fingerprint")},
		{Kind: KindResolved, Command: 1},
		{Kind: KindChild, Name: "label", Text: "kids"},
		{Kind: KindSignal, Data: []byte(`{"priority":2,"fingerprint":"f"}`)},
		{Kind: KindResolved, Command: 2},
		{Kind: KindChild, Name: "mail", Text: "kids", Data: []byte("old")},
		{Kind: KindStep, Name: "ship"},
	} {
		j.Add(e)
	}
	job := &broker.Job{Status: broker.JobCancelled, Input: &broker.Message{Body: []byte("old")}}
	input := []byte("new")
	r, err := NewRerun(job, j, api.RerunOptions{From: "mail", Input: &input})
	if err != nil {
		t.Fatal(err)
	}
	if e := r.next.Entries; string(e[0].Data) != "new" || e[1].Data != nil || string(e[4].Data) != `{"priority":2}` {
		t.Errorf("the rerun keeps %+v", e)
	}
	if _, err := NewRerun(job, j, api.RerunOptions{From: "ship", Input: &input}); err == nil {
		t.Error("the open child would start again with the old input")
	}
}

func TestACorrectionThatBreaksAWorkflowsJSONIsRejected(t *testing.T) {
	for _, c := range []struct {
		old, corrected string
		isRejected     bool
	}{
		{`{"zip": 1}`, `{"zip": 2`, true},
		{` [1]`, `[1,]`, true},
		{`{"zip": 1}`, "\uFEFF{\"zip\": 2}\n", false},
		{`123`, `Paris`, false},
		{`{draft`, `{final`, false},
	} {
		job := broker.Job{Status: broker.JobCompleted, Version: "v", Input: &broker.Message{Body: []byte(c.old)}}
		if _, err := NewRerun(&job, nil, api.RerunOptions{Input: new([]byte(c.corrected))}); (err != nil) != c.isRejected {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

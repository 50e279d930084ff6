package main

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

func TestTranscriptsAreChecked(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		archived string // requests in lower case, and their replies in upper case
		lossAt   int
		want     string
	}{
		{"a A b B", 0, ""},
		{"a b A B", 0, ""},
		{"a A B", 0, "lacks the request b"},
		{"a A B", 3, ""},                    // Redis lost the send
		{"a A B", 4, "lacks the request b"}, // it lost only the commit
		{"a A b", 3, "lacks the reply to b"},
		{"b A a B", 0, "the request b out of order"},
		{"a B b A", 0, "the reply to b out of order"},
		{"a A b b B", 0, "a repeat"},
		{"a A b B c", 0, "did not commit"},
	} {
		e, q := sceneExample(messageQueue)
		asking, rows := &client{style: dialog, queue: q}, map[string]model.RetainedMessage{}
		for i, id := range []string{"a", "b", "c"} {
			request, attempt := &program.Program{ID: id, Action: &program.Action{Reply: true}}, strings.ToUpper(id)
			asking.messages = append(asking.messages, message{Program: request})
			e.event(sendMessage, id, 2*i+1)
			reply := e.commit(2*i+2, program.Mark{Program: id, Attempt: attempt})
			rows[id] = model.RetainedMessage{Message: broker.Message{Kind: broker.KindApp, Body: program.Encode(request)}}
			rows[attempt] = model.RetainedMessage{Message: broker.Message{Kind: broker.KindApp, Body: reply}, RetainedStatus: retainedSent}
		}
		e.remove("C", "sink", sqlTable)
		e.event(lostWrites, "Redis", tc.lossAt)
		var transcript []model.RetainedMessage
		for name := range strings.FieldsSeq(tc.archived) {
			transcript = append(transcript, rows[name])
		}
		c := newChecker(e.plan, &e.history, &e.evidence)
		c.checkTranscript(asking, transcript)
		if got := strings.Join(c.problems, "\n"); !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s, with a loss at %d: got %q, want %q", tc.archived, tc.lossAt, got, tc.want)
		}
	}
}

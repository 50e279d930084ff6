package record

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/model"
)

func TestACrashNamesItsStep(t *testing.T) {
	odd := broker.WorkflowStep{Kind: "undo", Name: `a, "b" & c`}
	stored := func(p model.PendingWork) string {
		step, _, _ := strings.Cut(encodePending(&p), " ")
		return layout.PropertyStep + "=" + step
	}
	for property, want := range map[string]broker.WorkflowStep{
		stored(model.PendingWork{Step: odd, Signals: []string{"go"}}):          odd,
		stored(model.PendingWork{Signals: []string{"go"}}):                     {},
		layout.PropertyWaits + "=" + Escape(`undo "a, \"b\" & c", 2 children`): odd,
		layout.PropertyWaits + "=" + Escape(`signal "go"`):                     {},
	} {
		var m broker.Message
		DecodeProperties(&m, layout.PropertyJournal+"=&"+property)
		if m.Journal.Step != want || len(m.Properties) != 0 {
			t.Errorf("%s names %+v and leaves %v, want %+v", property, m.Journal.Step, m.Properties, want)
		}
	}
}

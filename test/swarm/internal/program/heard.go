package program

import (
	"slices"
	"strings"
)

// heardPrefix precedes each signal in the result of Heard. No drawn id has it.
const heardPrefix = "+"

// Heard returns the signals among the outcomes of a workflow's first calls. Like a key, it ignores their order, except across a restart.
func (p *Program) Heard(outcomes []Outcome) (heard string) {
	var round []string
	endRound := func() {
		slices.Sort(round)
		heard, round = heard+strings.Join(round, ""), nil
	}
	for i, outcome := range outcomes {
		switch kind := p.Calls[i].Kind; {
		case kind == Signal && !outcome.Failed:
			round = append(round, heardPrefix+outcome.Value)
		case kind == Restart:
			if endRound(); heard != "" {
				heard += "/"
			}
		}
	}
	endRound()
	return heard
}

// After returns the start as a workflow makes it that has heard those signals: they end the id of its program, and of all that this starts.
// A workflow that runs again after a loss and hears others starts other work, and the checker must tell its marks from those of the first.
func (s Start) After(heard string) Start {
	if heard == "" {
		return s
	}
	renamed := *s.Program
	renamed.ID, renamed.Action, renamed.Calls = renamed.ID+heard, renamed.Action.after(heard), slices.Clone(renamed.Calls)
	for i := range renamed.Calls {
		call := &renamed.Calls[i]
		if call.Action = call.Action.after(heard); call.Child != nil {
			child := call.Child.After(heard)
			call.Child = &child
		}
	}
	s.Program = &renamed
	return s
}

func (a *Action) after(heard string) *Action {
	if a == nil {
		return nil
	}
	renamed := *a
	renamed.Starts = nil
	for _, start := range a.Starts {
		renamed.Starts = append(renamed.Starts, start.After(heard))
	}
	return &renamed
}

// SplitID returns the id that a program was drawn with, and the signals that After has added.
func SplitID(id string) (drawn, heard string) {
	drawn, _, _ = strings.Cut(id, heardPrefix)
	return drawn, id[len(drawn):]
}

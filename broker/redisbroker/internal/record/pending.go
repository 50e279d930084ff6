package record

import (
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// encodePending returns "kind,name signal,signal,", which pending_of in job/workflow.lua reads. Escape leaves no comma or space in a name.
func encodePending(p *model.PendingWork) string {
	text := []byte(p.Step.Kind + "," + Escape(p.Step.Name) + " ")
	for _, name := range p.Signals {
		text = append(append(text, Escape(name)...), ',')
	}
	return string(text)
}

// AwaitsSignal reports whether a job's field pending has that escaped name.
func AwaitsSignal(pending, name string) bool {
	return strings.Contains(","+pending[strings.LastIndexByte(pending, ' ')+1:], ","+name+",")
}

// decodeStep reads the step of encodePending.
func decodeStep(text string) broker.WorkflowStep {
	kind, name, _ := strings.Cut(text, ",")
	return broker.WorkflowStep{Kind: kind, Name: Unescape(name)}
}

// stepInWords is for a commit of an older host, which describes its next step only in words: they begin with it, as in step "charge".
func stepInWords(waitsFor string) broker.WorkflowStep {
	kind, rest, _ := strings.Cut(waitsFor, " ")
	quoted, err := strconv.QuotedPrefix(rest)
	if isStep := kind == "step" || kind == "undo"; !isStep || err != nil {
		return broker.WorkflowStep{}
	}
	name, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
	return broker.WorkflowStep{Kind: kind, Name: name}
}

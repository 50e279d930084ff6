package cli

import "parley/host/cases"

// caseJSON is one line of plugin test.
type caseJSON struct {
	File        string           `json:"file"`
	Line        int              `json:"file_line"`
	Case        string           `json:"case"`
	Holds       bool             `json:"holds"`
	Differences []caseDifference `json:"fields"`         // that differ
	Logs        []string         `json:"logs,omitempty"` // of the handler, when it does not hold
}

// caseDifference is a field in which a case does not end as it wants.
type caseDifference struct {
	Step  int    `json:"step_number"` // from 1
	Line  int    `json:"file_line"`
	Field string `json:"field"`
	Want  string `json:"want"`
	Got   string `json:"got"`
}

// updatedJSON is plugin test --update.
type updatedJSON struct {
	File string `json:"file"`
}

// newCaseJSON is how a case ended.
func newCaseJSON(f *cases.File, r *cases.Result) caseJSON {
	j := caseJSON{File: f.Path(), Line: f.Line(r.Case), Case: r.Case.Name, Holds: len(r.Differences) == 0, Differences: []caseDifference{}}
	for _, d := range r.Differences {
		j.Differences = append(j.Differences, caseDifference(d))
	}
	if !j.Holds {
		for i := range r.Steps {
			j.Logs = append(j.Logs, r.Steps[i].Logs...)
		}
	}
	return j
}

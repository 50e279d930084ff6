package console

import (
	"strings"

	"parley/api"
)

type attemptsPage struct {
	Rows       []attemptRow
	Incomplete bool
}

type attemptRow struct {
	api.RecentAttempt
	Longest *api.AttemptSpan // nil without spans
}

// Times counts the attempts that the row stands for.
func (r attemptRow) Times() int { return r.Repeats + 1 }

func listAttempts(v *visit) error {
	param := func(name string) string { return strings.TrimSpace(v.Param(name)) }
	req := api.AttemptsRequest{Queue: param("queue"), MessageType: param("type"), Attribute: param("attribute"), Only: param("only"), Grouped: param("each") == ""}
	found, err := v.admin.RecentAttempts(v.ctx, req)
	p := attemptsPage{Incomplete: found.Incomplete}
	if err != nil {
		v.reject(err)
	}
	for _, attempt := range found.Attempts {
		p.Rows = append(p.Rows, attemptRow{attempt, longestSpan(attempt.Spans)})
	}
	return v.render("attempts", "traces", "Traces", p)
}

// longestSpan returns the span that has taken the most time apart from its children.
func longestSpan(spans []api.AttemptSpan) (longest *api.AttemptSpan) {
	var most float64
	for i := range spans {
		own := spans[i].Duration
		for k := i + 1; k < len(spans) && spans[k].Depth > spans[i].Depth; k++ {
			if spans[k].Depth == spans[i].Depth+1 {
				own -= spans[k].Duration
			}
		}
		if longest == nil || own > most {
			longest, most = &spans[i], own
		}
	}
	return longest
}

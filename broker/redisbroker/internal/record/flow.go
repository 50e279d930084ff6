package record

import (
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// flowValues is how many values the field flow has, with commas between them. job/flow.lua is the parser of the scripts.
const flowValues = 8

// Flow returns the field flow of a job's record after a commit.
func Flow(c *model.JournalCommit) string {
	var wake string
	if !c.Wake.IsZero() {
		wake = strconv.FormatInt(c.Wake.UnixMilli(), 10)
	}
	return fmt.Sprintf("%s,%s,%d,%s,%d,%d,%d,%s", wake, c.Outcome, c.Heeded, Flag(c.Children), c.Signals, c.Bytes, c.Pages, c.Position)
}

// ParseFlow returns what Flow has stored of a commit. It is zero for a job without the field.
func ParseFlow(text string) model.JournalCommit {
	c, _ := cutFlow(text)
	return c
}

// cutFlow is ParseFlow for a text that goes on after another comma.
func cutFlow(text string) (c model.JournalCommit, rest string) {
	var v [flowValues]string
	for i := range v {
		v[i], text, _ = strings.Cut(text, ",")
	}
	return model.JournalCommit{
		Wake: Time(v[0]), Outcome: broker.JobStatus(v[1]), Heeded: broker.Cancellation(Int(v[2])), Children: v[3] == "1",
		Signals: int(Int(v[4])), Bytes: int(Int(v[5])), Pages: int(Int(v[6])), Position: v[7],
	}, text
}

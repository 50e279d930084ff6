package view

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"parley/internal/text/english"
)

// Progress is what a job reported, as a page shows it.
type Progress struct {
	Bar     bool
	Percent float64 // 0 to 100, rounded down so that 100 means done
	Label   string  // beside the bar, such as "42 %" or "3 of 8"
	Text    string  // the report itself, unless the label says all of it
}

// NewProgress returns nil for no report. A bar needs a number from 0 to 100, such a number with "%", or a JSON object with either "percent", or
// "total" and one of "done", "completed", "current" and "processed".
func NewProgress(report []byte) *Progress {
	if len(report) == 0 {
		return nil
	}
	text, isText := asText(report)
	if !isText {
		return &Progress{Text: Preview(report)}
	}
	var value any
	if json.Unmarshal([]byte(text), &value) != nil {
		value = text
	}
	p := &Progress{Text: text}
	switch value := value.(type) {
	case float64:
		if p.setPercent(value) {
			p.Text = ""
		}
	case string:
		p.Text = value
		number, marked := strings.CutSuffix(strings.TrimSpace(value), "%")
		if percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64); marked && err == nil && p.setPercent(percent) {
			p.Text = ""
		}
	case map[string]any:
		if p.setFields(value) == len(value) && p.Bar {
			p.Text = ""
		}
	}
	return p
}

func (p *Progress) setPercent(percent float64) bool {
	if p.Bar = percent >= 0 && percent <= 100; p.Bar {
		p.Percent = math.Abs(math.Floor(percent*10) / 10)
		p.Label = plainNumber(p.Percent) + " %"
	}
	return p.Bar
}

// setFields returns how many of the fields the bar shows.
func (p *Progress) setFields(fields map[string]any) int {
	if percent, ok := fields["percent"].(float64); ok && p.setPercent(percent) {
		return 1
	}
	total, _ := fields["total"].(float64)
	for _, name := range []string{"done", "completed", "current", "processed"} {
		if done, ok := fields[name].(float64); ok && p.setPercent(done/total*100) {
			p.Label = plainNumber(done) + " of " + plainNumber(total)
			return 2
		}
	}
	return 0
}

func plainNumber(x float64) string {
	if x == math.Trunc(x) && math.Abs(x) < 1<<53 {
		return english.GroupDigits(int64(x))
	}
	return strconv.FormatFloat(x, 'g', 6, 64)
}

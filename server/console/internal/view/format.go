package view

import (
	"crypto/rand"
	"fmt"
	"html/template"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// Funcs returns the template functions that format values.
func Funcs() template.FuncMap {
	return template.FuncMap{
		"count":     func(n any) string { return english.GroupDigits(reflect.ValueOf(n).Int()) },
		"plural":    func(n any, noun string) string { return Plural(reflect.ValueOf(n).Int(), noun) },
		"bytes":     func(n any) string { return english.Bytes(reflect.ValueOf(n).Int()) },
		"duration":  shortDuration,
		"moment":    newMoment,
		"digest":    model.ShortDigest,
		"percent":   english.Percent,
		"share":     func(part, all int64) float64 { return model.Tally{Units: all, Failed: part}.FailureShare() },
		"shortType": shortType,
		"sentence":  sentence,
		"words":     func(s string) string { return strings.ReplaceAll(strings.ToLower(s), "_", " ") },
		"entity":    func(path string) string { return broker.ParsePath(path).Entity },
		"elapsed":   elapsed,
		"seconds":   english.Seconds,
		"firstLine": func(text string) string { return english.Truncate(strings.SplitN(text, "\n", 2)[0], 240) },
		"preview":   Preview,
		"tone":      func(status string) string { return tones[status] },
		"stateName": func(state string) string {
			return strings.ReplaceAll(strings.ToLower(broker.State(state).Description()), "_", " ")
		},
		"remaining":    func(j api.ResubmitJob) int64 { return max(j.Letters-j.Moved-j.Refused, 0) },
		"tried":        func(a api.BulkAction) int64 { return a.Done + a.Gone + a.Rejected },
		"untried":      func(a api.BulkAction) int64 { return a.Total - a.Done - a.Gone - a.Rejected },
		"editedReason": func() string { return model.ReasonEdited },
		"nonce":        rand.Text,
		"list":         func(items ...any) []any { return items },
	}
}

// tones are the colours of statuses, outcomes and event types. Others are neutral.
var tones = map[string]string{
	"active": "ok", "committed": "ok", "runs": "ok", "true": "ok", "queue_enabled": "ok", "circuit_closed": "ok", "maintenance_resumed": "ok",
	"locked": "info", "canary": "info", "shadow": "info", "plugin_deployed": "info", "plugin_tried": "info", "resubmitted": "info",
	"retrying": "warn", "retried": "warn", "rolled_back": "warn", "postponed": "warn", "unknown": "warn", "disabled": "warn", "send_disabled": "warn",
	"receive_disabled": "warn", "dead_letters": "warn", "queue_filling": "warn", "held_back": "warn", "history_gap": "warn", "conversation_parked": "warn", "circuit_opened": "warn",
	"ended_with_error": "bad", "received_error": "bad",
	"off": "bad", "dead": "bad", "dead_lettered": "bad", "error": "bad", "refused": "bad", "given_up": "bad", "lost": "bad", "ER": "bad",
	"queue_disabled": "bad", "host_lost": "bad", "aborted": "bad", "canary_given_up": "bad", "plugin_refused": "bad", "maintenance_blocked": "bad",
	"entries_lost": "bad", "messages_lost": "bad", "stream_lost": "bad",
	"running": "info", "completed": "ok", "failed": "bad", "timed_out": "warn",
}

// Plural writes a count with its noun.
func Plural(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return english.GroupDigits(n) + " " + noun
}

// Compact writes a measurement with about three digits: 0.25, 12, 1.5k.
func Compact(x float64) string {
	suffix := ""
	for _, larger := range []string{"k", "M", "G"} {
		if x < 999.5 {
			break
		}
		x, suffix = x/1000, larger
	}
	scale := 1.0
	if x < 1 {
		scale = 100
	} else if x < 100 {
		scale = 10
	}
	return strconv.FormatFloat(math.Round(x*scale)/scale, 'f', -1, 64) + suffix
}

// shortDuration writes a duration in its largest unit.
func shortDuration(d time.Duration) string {
	if d < time.Second {
		return Compact(float64(max(d, 0))/float64(time.Millisecond)) + " ms"
	}
	return english.Duration(d)
}

// elapsed is shortDuration with fractions of a second, for the steps of a trace.
func elapsed(d time.Duration) string {
	if d >= time.Second && d < 2*time.Minute {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return shortDuration(d)
}

// moment is a timestamp in the forms that pages use.
type moment struct{ ISO, UTC, Clock, Relative string }

// newMoment takes a time.Time or an api.Time, and returns nil for the zero time.
func newMoment(value any) *moment {
	t, ok := value.(time.Time)
	if !ok {
		t = value.(api.Time).Time()
	}
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	m := &moment{ISO: t.Format("2006-01-02T15:04:05.000Z"), UTC: t.Format("2006-01-02 15:04:05.000 UTC"), Clock: t.Format("15:04"), Relative: "just now"}
	if ago := time.Since(t); ago >= time.Second {
		m.Relative = shortDuration(ago) + " ago"
	} else if ago <= -time.Second {
		m.Relative = "in " + shortDuration(-ago)
	}
	return m
}

// shortType drops the URL in front of the built-in message types.
func shortType(name string) string {
	return strings.TrimPrefix(name, "http://schemas.microsoft.com/SQL/ServiceBroker/")
}

// plainStart matches texts that begin with an ordinary word. Others may begin with a name, whose case matters.
var plainStart = regexp.MustCompile(`^(a|an|it|no|nothing|the|there|this|that|token|line|select) `)

// sentence turns the text of an error into a sentence.
func sentence(text string) string {
	if plainStart.MatchString(text) {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if text == "" || strings.ContainsAny(text[len(text)-1:], ".?") {
		return text
	}
	return text + "."
}

// Preview is the start of a body, for a row of a table.
func Preview(body []byte) string {
	text, ok := asText(body)
	if !ok {
		return english.Bytes(int64(len(body))) + " of binary data"
	}
	return english.Truncate(text, 240)
}

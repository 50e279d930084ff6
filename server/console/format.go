package console

import (
	"crypto/rand"
	"fmt"
	"html/template"
	"math"
	"net/url"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
)

func (h *Handler) templateFuncs() template.FuncMap {
	return template.FuncMap{
		"url":        h.url,
		"asset":      func(name string) string { return h.url("static/"+name, "v", assetVersion()) },
		"queueURL":   h.queueURL,
		"messageURL": h.messageURL,
		"traceURL":   h.externalTraceURL,
		"count":      func(n any) string { return groupDigits(reflect.ValueOf(n).Int()) },
		"plural":     func(n any, noun string) string { return plural(reflect.ValueOf(n).Int(), noun) },
		"bytes":      func(n any) string { return byteSize(reflect.ValueOf(n).Int()) },
		"duration":   shortDuration,
		"moment":     newMoment,
		"digest":     broker.ShortDigest,
		"percent":    api.Percent,
		"share":      func(part, all int64) float64 { return broker.Tally{Units: all, Failed: part}.FailureShare() },
		"shortType":  shortType,
		"sentence":   sentence,
		"words":      func(s string) string { return strings.ReplaceAll(strings.ToLower(s), "_", " ") },
		"entity":     func(path string) string { return broker.ParsePath(path).Entity },
		"eventText":  func(e api.Event) string { return truncate(admin.EventText(&e.Event), 400) },
		"elapsed":    elapsed,
		"preview":    preview,
		"tone":       func(status string) string { return tones[status] },
		"stateName": func(state string) string {
			return strings.ReplaceAll(strings.ToLower(broker.State(state).Description()), "_", " ")
		},
		"remaining":    func(j api.ResubmitJob) int64 { return max(j.Letters-j.Moved-j.Refused, 0) },
		"editedReason": func() string { return broker.ReasonEdited },
		"nonce":        rand.Text,
		"list":         func(items ...any) []any { return items },
	}
}

func (h *Handler) queueURL(path string) string {
	return h.url("queue", "name", broker.ParsePath(path).Entity)
}

func (h *Handler) messageURL(path string, seq int64) string {
	return h.url("message", "path", path, "seq", seq)
}

// externalTraceURL returns "" unless a tracing backend is configured.
func (h *Handler) externalTraceURL(traceID string) string {
	if traceID == "" {
		return ""
	}
	return strings.ReplaceAll(h.opt.TraceURL, TraceIDPlaceholder, url.QueryEscape(traceID))
}

// tones are the colours of statuses, outcomes and event types. Others are neutral.
var tones = map[string]string{
	"active": "ok", "committed": "ok", "runs": "ok", "true": "ok", "queue_enabled": "ok", "circuit_closed": "ok", "maintenance_resumed": "ok",
	"locked": "info", "canary": "info", "shadow": "info", "plugin_deployed": "info", "plugin_tried": "info", "resubmitted": "info",
	"retrying": "warn", "rolled_back": "warn", "postponed": "warn", "unknown": "warn", "disabled": "warn", "send_disabled": "warn",
	"receive_disabled": "warn", "dead_letters": "warn", "queue_filling": "warn", "conversation_parked": "warn", "circuit_opened": "warn",
	"off": "bad", "dead": "bad", "dead_lettered": "bad", "error": "bad", "refused": "bad", "given_up": "bad", "lost": "bad", "ER": "bad",
	"queue_disabled": "bad", "host_lost": "bad", "canary_given_up": "bad", "plugin_refused": "bad", "maintenance_blocked": "bad",
	"entries_lost": "bad", "messages_lost": "bad", "stream_lost": "bad",
}

// groupDigits writes 1234567 as 1,234,567.
func groupDigits(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func plural(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return groupDigits(n) + " " + noun
}

// compact writes a measurement with about three digits: 0.25, 12, 1.5k.
func compact(x float64) string {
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

func byteSize(n int64) string {
	switch {
	case n < 1<<10:
		return plural(n, "byte")
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
}

// shortDuration writes a duration in its largest unit.
func shortDuration(d time.Duration) string {
	switch {
	case d < time.Second:
		return compact(float64(max(d, 0))/float64(time.Millisecond)) + " ms"
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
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

// truncate cuts text to about limit bytes. The result never shares memory with text.
func truncate(text string, limit int) string {
	if len(text) <= limit {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

// preview is the start of a body, for a row of a table.
func preview(body []byte) string {
	text, ok := asText(body)
	if !ok {
		return byteSize(int64(len(body))) + " of binary data"
	}
	return truncate(text, 240)
}

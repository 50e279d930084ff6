package cases

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/text/jsondiff"
)

// Difference is one field in which a step's result differs from the expected one.
type Difference struct {
	Step  int    // from 1
	Line  int    // of the expected value
	Field string // such as effects[0].body.left
	Want  string
	Got   string
}

// comparison collects the differences of one step.
type comparison struct {
	doc   config.Document
	step  int
	at    []any // path of the step's want
	found []Difference
}

func (c *comparison) differ(field, want, got string, path ...any) {
	c.found = append(c.found, Difference{c.step, c.doc.Line(append(slices.Clone(c.at), path...)...), field, want, got})
}

// nothing is shown for an absent value.
const nothing = "nothing"

// matches reports whether got equals want. A want that ends with an ellipsis matches by prefix.
func matches(want, got string) bool {
	start, open := cutEllipsis(want)
	return want == got || open && strings.HasPrefix(got, start)
}

// readsAsPrefix finds a text, or a string in JSON, that would match more than itself. Only base64 is compared exactly.
var readsAsPrefix = regexp.MustCompile(`(\.\.\.|…)("|$)`)

func cutEllipsis(text string) (start string, found bool) {
	if start, found = strings.CutSuffix(text, "…"); found {
		return start, true
	}
	return strings.CutSuffix(text, "...")
}

// want compares the fields that the case sets.
func (c *comparison) want(want, got *Want) {
	if outcome := cmp.Or(want.Outcome, Committed); outcome != got.Outcome {
		why := got.Outcome
		for _, more := range []string{got.LastError, got.Reason, got.Description} {
			if more != "" {
				why += ": " + more
			}
		}
		why, _, _ = strings.Cut(why, "\n") // drop the stack trace of a trap
		c.differ("outcome", outcome, why, "outcome")
		return // all other differences would follow from this one
	}
	for _, t := range []struct{ key, want, got string }{
		{"last_error", want.LastError, got.LastError}, {"reason", want.Reason, got.Reason}, {"description", want.Description, got.Description},
	} {
		// A recorded case has these texts as the broker stores them, without zero bytes and cut to its limit.
		if t.want != "" && !matches(t.want, t.got) && !matches(t.want, model.Truncate(t.got)) {
			w, g := apart(t.want, t.got)
			c.differ(t.key, w, g, t.key)
		}
	}
	if want.RetryAfter != nil && (got.RetryAfter == nil || *got.RetryAfter != *want.RetryAfter) {
		asked := nothing
		if got.RetryAfter != nil {
			asked = got.RetryAfter.String()
		}
		c.differ("retry_after", want.RetryAfter.String(), asked, "retry_after")
	}
	c.effects(want.Effects, got.Effects)
	if want.Output != "" {
		c.body("output", []byte(want.Output), []byte(got.Output), "output")
	}
	if want.Progress != "" {
		c.body("progress", []byte(want.Progress), []byte(got.Progress), "progress")
	}
	if want.State != nil || want.StateBase64 != nil {
		c.state(valuesOf(want.State, want.StateBase64), valuesOf(got.State, got.StateBase64))
	}
	c.workflow(want, got)
	c.lines("logs", want.Logs, got.Logs)
	c.lines("attributes", want.Attributes, got.Attributes)
	c.lines("spans", want.Spans, got.Spans)
}

func (c *comparison) state(want, got map[string][]byte) {
	both := maps.Clone(want)
	maps.Copy(both, got)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		w, wanted := want[key]
		g, there := got[key]
		switch {
		case !wanted:
			c.differ("state "+key, nothing, quote(g), "state")
		case !there:
			c.differ("state "+key, quote(w), nothing, "state", key)
		default:
			c.body("state "+key, w, g, "state", key)
		}
	}
}

func (c *comparison) lines(key string, want, got []string) {
	if want == nil {
		return
	}
	for i := range max(len(want), len(got)) {
		field := fmt.Sprintf("%s[%d]", key, i)
		switch {
		case i >= len(want):
			c.differ(field, nothing, strconv.Quote(got[i]), key)
		case i >= len(got):
			c.differ(field, strconv.Quote(want[i]), nothing, key, i)
		case !matches(want[i], got[i]):
			c.differ(field, strconv.Quote(want[i]), strconv.Quote(got[i]), key, i)
		}
	}
}

func (c *comparison) effects(want, got Effects) {
	if want == nil {
		return
	}
	for i := range max(len(want), len(got)) {
		field := fmt.Sprintf("effects[%d]", i)
		switch {
		case i >= len(want):
			c.differ(field, nothing, got[i].String(), "effects")
		case i >= len(got):
			c.differ(field, want[i].String(), nothing, "effects", i)
		case want[i].Effect != got[i].Effect:
			c.differ(field+".effect", want[i].Effect, got[i].String(), "effects", i, "effect")
		default:
			c.effect(field, &want[i], &got[i], i)
		}
	}
}

// effect compares every field: one that is not stated must have its zero value.
func (c *comparison) effect(field string, want, got *Effect, i int) {
	w, g := reflect.ValueOf(want).Elem(), reflect.ValueOf(got).Elem()
	for _, f := range reflect.VisibleFields(w.Type()) {
		key, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		switch key {
		case "", "body_base64", "body_file":
		case "body":
			c.body(field+".body", want.body(), got.body(), "effects", i, "body")
		default:
			c.value(field+"."+key, w.FieldByIndex(f.Index), g.FieldByIndex(f.Index), "effects", i, key)
		}
	}
}

// value compares one field of an effect.
func (c *comparison) value(field string, want, got reflect.Value, path ...any) {
	if want.Kind() == reflect.Map {
		keys := map[string]bool{}
		for _, k := range slices.Concat(want.MapKeys(), got.MapKeys()) {
			keys[k.String()] = true
		}
		for _, k := range slices.Sorted(maps.Keys(keys)) {
			w, g := want.MapIndex(reflect.ValueOf(k)), got.MapIndex(reflect.ValueOf(k))
			if show(w) != show(g) && !(w.IsValid() && g.IsValid() && sameText(w.Interface(), g.Interface())) {
				c.differ(field+"."+k, show(w), show(g), append(path, k)...)
			}
		}
		return
	}
	if want.Kind() == reflect.String && matches(want.String(), got.String()) {
		return
	}
	if w, g := show(want), show(got); w != g {
		c.differ(field, w, g, path...)
	}
}

// sameText reports whether got is a string property that matches want, exactly or by prefix.
func sameText(want, got any) bool {
	w, _ := want.(config.Value)
	g, ok := got.(config.Value)
	return ok && w.Type == broker.PropertyText && g.Type == w.Type && matches(w.Text, g.Text)
}

// show formats a value for display.
func show(v reflect.Value) string {
	if !v.IsValid() || v.IsZero() && v.Type() != reflect.TypeFor[config.Value]() {
		return nothing
	}
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	switch v := v.Interface().(type) {
	case string:
		return strconv.Quote(v)
	case config.Value:
		if v.Type == 0 {
			return strconv.Quote(v.Text)
		}
		return v.Text + " (" + v.Type.String() + ")"
	case Bytes:
		return quote(v)
	}
	return fmt.Sprint(v.Interface())
}

// body compares two bodies: JSON structurally, and anything else byte by byte.
func (c *comparison) body(field string, want, got []byte, path ...any) {
	if bytes.Equal(want, got) || matches(string(want), string(got)) {
		return
	}
	w, wok := jsondiff.Parse(want)
	g, gok := jsondiff.Parse(got)
	if wok && gok {
		walker := jsondiff.Walker{Equal: alike, Report: func(at string, want, got any) { c.differ(at, textOf(want), textOf(got), path...) }}
		walker.Walk(field, w, g)
		return
	}
	a, b := apart(string(want), string(got))
	c.differ(field, a, b, path...)
}

// alike compares two JSON values: strings with matches, numbers by value (30 equals 30.0), and the rest exactly.
func alike(want, got any) bool {
	switch w := want.(type) {
	case string:
		g, ok := got.(string)
		return ok && matches(w, g)
	case json.Number:
		const bits = 1000 // 300 digits: no more of them are compared
		g, _ := got.(json.Number)
		x, _, err := big.ParseFloat(w.String(), 10, bits, big.ToNearestEven)
		y, _, other := big.ParseFloat(g.String(), 10, bits, big.ToNearestEven)
		return err == nil && other == nil && x.Cmp(y) == 0
	}
	return reflect.DeepEqual(want, got)
}

func textOf(v any) string {
	if v == (jsondiff.Absent{}) {
		return nothing
	}
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(text)
}

// shown is how much of a long string a difference shows.
const shown = 80

// apart returns both strings from shortly before their first difference.
func apart(want, got string) (a, b string) {
	same := 0
	for same < min(len(want), len(got)) && want[same] == got[same] {
		same++
	}
	from := max(same-shown/4, 0)
	cut := func(s string) string {
		if len(s) <= shown {
			return quote([]byte(s))
		}
		end := min(from+shown, len(s))
		text := strconv.Quote(s[min(from, end):end])
		return fmt.Sprintf("%s (from byte %d of %d)", text, from, len(s))
	}
	return cut(want), cut(got)
}

func quote(b []byte) string {
	if len(b) == 0 {
		return nothing
	}
	return strconv.Quote(string(b))
}

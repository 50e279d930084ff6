package rollout

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"parley/internal/model"
	"parley/internal/text/jsondiff"
)

// maxFields is how many differences of one attempt are named.
const maxFields = 10

// Differences names up to ten fields in which settlement b differs from a: outcome, reason, or an effect's field such as
// effects[0].body.total, whose last part is a member of a JSON body. Error texts are not compared.
func Differences(a, b *model.Settlement) []string {
	d := differences{}
	switch {
	case a.Verdict != b.Verdict:
		d.add("outcome")
	case a.Verdict == model.VerdictRollback || a.Verdict == model.VerdictPostpone:
		d.scalars("reason", a.FailReason, b.FailReason)
	case a.Verdict == model.VerdictDeadLetter:
		d.scalars("reason", a.Reason, b.Reason)
		d.scalars("description", a.Description, b.Description)
	case a.Verdict == model.VerdictCommit:
		if len(a.Effects) != len(b.Effects) {
			d.add("effects")
		}
		for i := range min(len(a.Effects), len(b.Effects)) {
			d.effect(fmt.Sprintf("effects[%d]", i), &a.Effects[i], &b.Effects[i])
		}
	}
	return d.fields
}

// differingMessages estimates for how many messages of a unit two different commits differ, and returns the index of an example. Only a dead
// letter or a retry names its message, so each other effect that differs stands for one.
func differingMessages(messages int, a, b *model.Settlement) (count, example int) {
	failuresA, failuresB := model.OwnFailures(a), model.OwnFailures(b)
	for i := messages - 1; i >= 0; i-- {
		if !reflect.DeepEqual(failuresA[i], failuresB[i]) {
			count, example = count+1, i
		}
	}
	return min(max(count, differingEffects(a.Effects, b.Effects), 1), messages), example
}

// differingEffects counts the effects of the longer list that the other lacks or has in another form.
func differingEffects(longer, shorter []model.Effect) int {
	if len(longer) < len(shorter) {
		longer, shorter = shorter, longer
	}
	count := len(longer) - len(shorter)
	for i := range shorter {
		candidates := longer[:len(longer)-len(shorter[i:])+1]
		omitted := max(0, slices.IndexFunc(candidates, func(e model.Effect) bool { return reflect.DeepEqual(e, shorter[i]) }))
		var d differences
		d.effect("", &longer[omitted], &shorter[i])
		count, longer = count+min(len(d.fields), 1), longer[omitted+1:]
	}
	return count
}

type differences struct{ fields []string }

func (d *differences) add(field string) {
	if len(d.fields) < maxFields && !slices.Contains(d.fields, field) {
		d.fields = append(d.fields, field)
	}
}

func (d *differences) scalars(field string, a, b any) {
	if a != b {
		d.add(field)
	}
}

// effect compares two effects. Those of different kinds have nothing else in common.
func (d *differences) effect(at string, a, b *model.Effect) {
	if a.Kind != b.Kind {
		d.add(at + ".kind")
		return
	}
	d.structs(at, reflect.ValueOf(a).Elem(), reflect.ValueOf(b).Elem())
}

func (d *differences) structs(at string, a, b reflect.Value) {
	for i := range a.NumField() {
		f := a.Type().Field(i)
		if !f.IsExported() || reflect.DeepEqual(a.Field(i).Interface(), b.Field(i).Interface()) {
			continue
		}
		name := at + "." + snake(f.Name)
		if f.Anonymous || f.Name == "Message" { // as the cases of plugin test name them
			name = at
		}
		d.values(name, a.Field(i), b.Field(i))
	}
}

// values records the paths at which two values differ, as precisely as possible.
func (d *differences) values(at string, a, b reflect.Value) {
	switch va := a.Interface().(type) {
	case []byte:
		d.bodies(at, va, b.Interface().([]byte))
		return
	case map[string]string:
		d.documents(at, anyMap(va), anyMap(b.Interface().(map[string]string)))
		return
	}
	if _, opaque := a.Interface().(fmt.Stringer); a.Kind() == reflect.Struct && !opaque {
		d.structs(at, a, b)
		return
	}
	d.add(at)
}

// bodies compares two bodies whose bytes differ. For JSON, member order and formatting are ignored.
func (d *differences) bodies(at string, a, b []byte) {
	if bytes.Equal(a, b) {
		return
	}
	va, isJSON := jsondiff.Parse(a)
	vb, alsoJSON := jsondiff.Parse(b)
	if !isJSON || !alsoJSON {
		d.add(at)
		return
	}
	d.documents(at, va, vb)
}

func (d *differences) documents(at string, a, b any) {
	w := jsondiff.Walker{Equal: reflect.DeepEqual, WholeArrays: true, Report: func(path string, _, _ any) { d.add(path) }}
	w.Walk(at, a, b)
}

func anyMap(m map[string]string) map[string]any {
	out := make(map[string]any, len(m))
	for k, v := range m {
		out[k] = v
	}
	return out
}

// snake converts a Go name to its JSON name: MessageID becomes message_id.
func snake(name string) string {
	var out strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		begins := unicode.IsUpper(r) && i > 0 && (unicode.IsLower(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1]))
		if begins {
			out.WriteByte('_')
		}
		out.WriteRune(unicode.ToLower(r))
	}
	return out.String()
}

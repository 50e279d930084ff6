package remote

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add what is new to testdata/wire.txt")

// wire is a set of lines, one for each operation and each field that can be transferred.
type wire map[string]bool

// describe returns what the codec makes of a type. A struct is named, and gets lines for its fields.
func (w wire) describe(t reflect.Type, seen map[reflect.Type]bool) string {
	list := func(types []reflect.Type) string {
		var names []string
		for _, t := range types {
			names = append(names, w.describe(t, seen))
		}
		return "(" + strings.Join(names, ", ") + ")"
	}
	switch kind := t.Kind(); {
	case isTime(t):
		return "time"
	case kind == reflect.Struct && !seen[t]:
		seen[t] = true
		for field := range t.Fields() {
			w[fmt.Sprintf("%v.%s %s", t, field.Name, w.describe(field.Type, seen))] = true
		}
		return t.String()
	case kind == reflect.Struct, kind == reflect.Interface:
		return t.String()
	case kind == reflect.Pointer:
		return "*" + w.describe(t.Elem(), seen)
	case kind == reflect.Slice:
		return "[]" + w.describe(t.Elem(), seen)
	case kind == reflect.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), w.describe(t.Elem(), seen))
	case kind == reflect.Map:
		return "map[" + w.describe(t.Key(), seen) + "]" + w.describe(t.Elem(), seen)
	case kind == reflect.Func:
		return list(slices.Collect(t.Ins())) + list(slices.Collect(t.Outs()))
	}
	return t.Kind().String()
}

// signature is that of the function that h calls.
func signature(h *Handler) reflect.Type {
	call := h.newInvocation()
	ins, outs := []reflect.Type{reflect.TypeFor[context.Context]()}, []reflect.Type{}
	for _, argument := range pointees(call.arguments) {
		ins = append(ins, argument.Type())
	}
	for _, result := range pointees(call.results) {
		outs = append(outs, result.Type())
	}
	return reflect.FuncOf(ins, append(outs, errorType), false)
}

// The last release's command line calls this host, so a line of the file goes only with an upgrade step in the changelog.
func TestTheWireKeepsItsNamesAndFields(t *testing.T) {
	const path = "testdata/wire.txt"
	current, seen := wire{}, map[reflect.Type]bool{}
	current.describe(reflect.TypeFor[failure](), seen)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range new(UseCases).Handlers() {
		line := h.Path() + " " + current.describe(signature(&h), seen)
		if current[line] = true; !*update && !strings.Contains(string(text), line+"\n") {
			t.Errorf("%s is not pinned: run this test with -update", line)
		}
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); !current[line] {
			t.Errorf("%s is gone or has changed, which breaks released command lines: add a new name instead", line)
		}
	}
	if *update && !t.Failed() {
		if err := os.WriteFile(path, []byte(strings.Join(slices.Sorted(maps.Keys(current)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEveryUseCaseIsBoundOnce(t *testing.T) {
	cases := Local(unbound.Layer, nil)
	fields := reflect.ValueOf(cases).Elem()
	for field, function := range fields.Fields() {
		if function.IsNil() {
			t.Errorf("%s has no row in the table of operations", field.Name)
		}
	}
	if rows := len(cases.Handlers()); rows != fields.NumField() {
		t.Errorf("the table has %d rows for %d use cases", rows, fields.NumField())
	}
}

func TestARecordedChangeNamesItsSubject(t *testing.T) {
	for _, h := range new(UseCases).Handlers() {
		if !h.Recorded || signature(&h).In(1).Kind() != reflect.Struct {
			continue
		}
		r := Request{Handler: h, invocation: h.newInvocation()}
		first, wantPath, wantQueue := pointees(r.arguments)[0], h.Path(), ""
		for _, name := range []string{"Queue", "ID", "Plugin", "Handle"} {
			if field := first.FieldByName(name); field.IsValid() {
				field.SetString(name)
				if wantPath += "/" + name; name == "Queue" {
					wantQueue = name
				}
			}
		}
		if queue, path := r.Subject(); queue != wantQueue || path != wantPath {
			t.Errorf("got the queue %q and %s, want %q and %s", queue, path, wantQueue, wantPath)
		}
	}
}

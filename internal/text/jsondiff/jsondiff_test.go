package jsondiff

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestWalk(t *testing.T) {
	a, _ := Parse([]byte(`{"same": [1], "gone": null, "list": [1, 2], "rows": [{"n": 1}], "kind": {}}`))
	b, _ := Parse([]byte(`{"kind": [], "rows": [{"n": 2}], "list": [1], "same": [1]}`))
	for whole, want := range map[bool]string{
		false: "$.gone <nil> {}; $.kind map[] []; $.list[1] 2 {}; $.rows[0].n 1 2",
		true:  "$.gone <nil> {}; $.kind map[] []; $.list [1 2] [1]; $.rows[].n 1 2",
	} {
		var found []string
		w := Walker{Equal: reflect.DeepEqual, WholeArrays: whole, Report: func(path string, a, b any) { found = append(found, fmt.Sprintf("%s %v %v", path, a, b)) }}
		if w.Walk("$", a, b); strings.Join(found, "; ") != want {
			t.Errorf("WholeArrays %v: got %q", whole, found)
		}
	}
}

func TestParseTakesOneObjectOrArray(t *testing.T) {
	for text, want := range map[string]bool{" {} ": true, "[1]": true, "": false, "1": false, `"a"`: false, "{} {}": false, "{}}": false, "[": false} {
		if _, ok := Parse([]byte(text)); ok != want {
			t.Errorf("%q: got %v", text, ok)
		}
	}
}

// Package jsondiff finds where two JSON documents differ, ignoring member order and formatting. Plugin tests and shadows both compare bodies with it.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package jsondiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
)

// Parse decodes an object or an array, with numbers as json.Number. ok is false for anything else.
func Parse(data []byte) (doc any, ok bool) {
	if data = bytes.TrimSpace(data); len(data) == 0 || data[0] != '{' && data[0] != '[' {
		return nil, false
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&doc) != nil {
		return nil, false
	}
	_, err := d.Token()
	return doc, err == io.EOF
}

// Absent is reported in place of a member or element that only the other document has.
type Absent struct{}

// Walker compares documents from Parse.
type Walker struct {
	// Equal compares two values that are not both objects or both arrays.
	Equal func(a, b any) bool
	// Report receives each difference with its path, such as body.items[2].price. Members come in sorted order.
	Report func(path string, a, b any)
	// WholeArrays leaves indexes out of paths, and reports arrays of different lengths as one difference.
	WholeArrays bool
}

// Walk reports the differences between a and b, which are at path.
func (w *Walker) Walk(path string, a, b any) {
	objectA, isObjectA := a.(map[string]any)
	objectB, isObjectB := b.(map[string]any)
	arrayA, isArrayA := a.([]any)
	arrayB, isArrayB := b.([]any)
	switch {
	case isObjectA && isObjectB:
		names := slices.AppendSeq(slices.Collect(maps.Keys(objectA)), maps.Keys(objectB))
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			w.Walk(path+"."+name, member(objectA, name), member(objectB, name))
		}
	case isArrayA && isArrayB:
		w.arrays(path, arrayA, arrayB)
	case a == Absent{} || b == Absent{} || !w.Equal(a, b):
		w.Report(path, a, b)
	}
}

func (w *Walker) arrays(path string, a, b []any) {
	if w.WholeArrays && len(a) != len(b) {
		w.Report(path, a, b)
		return
	}
	for i := range max(len(a), len(b)) {
		at := path + "[]"
		if !w.WholeArrays {
			at = fmt.Sprintf("%s[%d]", path, i)
		}
		w.Walk(at, element(a, i), element(b, i))
	}
}

func member(object map[string]any, name string) any {
	if v, ok := object[name]; ok {
		return v
	}
	return Absent{}
}

func element(array []any, i int) any {
	if i < len(array) {
		return array[i]
	}
	return Absent{}
}

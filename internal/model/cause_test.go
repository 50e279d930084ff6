package model

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestBoundCause(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("€", 2000)
	for text, want := range map[string]string{
		"null":                       "",
		`{"details":{"a":***}}`:      "",
		`{"message":"` + long + `"}`: `{"name":"","message":"` + long[:1023] + `"}`,
		`{"details":{"a":"` + long + `","b":[` + "\n" + `9223372036854775807]}}`: `{"name":"","message":"","details":{"b":[9223372036854775807]}}`,
	} {
		if got := BoundCause(text); got != want {
			t.Errorf("%.50s: got %s, want %s", text, got, want)
		}
	}
	deep := BoundCause(strings.Repeat(`{"cause":`, 20) + "{}" + strings.Repeat("}", 20))
	if !json.Valid([]byte(deep)) || strings.Count(deep, "name") != maxCauseDepth {
		t.Errorf("a long chain became %s", deep)
	}
}

func TestIsAmbiguousText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"12": true, " null": true, `"a"`: true, "": true, "a": false, " [1]": false, "{}": false} {
		if IsAmbiguousText("Text/Plain; charset=utf-8", []byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
		if IsAmbiguousText("", []byte(text)) || IsAmbiguousText(fetchDefaultType, []byte(text)) {
			t.Errorf("%q is text although its sender chose no type", text)
		}
	}
}

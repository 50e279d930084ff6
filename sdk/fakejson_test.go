//go:build !wasip1

package sdk

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/internal/runner/projection"
	"parley/sdk/abi"
)

// likeTheHost compares what the Fake makes of a body with what a host makes of it.
func likeTheHost(t failer, body []byte, spec string) {
	t.Helper()
	var want []byte
	p, err := projection.Parse(spec)
	if err == nil {
		want, err = p.Append(nil, body)
	}
	var wantErr error
	switch {
	case errors.Is(err, projection.ErrSpec):
		wantErr = abi.ErrInvalid
	case errors.Is(err, projection.ErrTooDeep):
		wantErr = abi.ErrTooDeep
	case err != nil:
		wantErr = abi.ErrFormat
	}
	if got, err := cutDown(body, spec); string(got) != string(want) || !errors.Is(err, wantErr) {
		t.Errorf("%.200s of %.900q: got %.900q, %v, the host has %.900q, %v", spec, body, got, err, want, wantErr)
	}
}

// TestFakeCutsLikeTheHost: what a test sees of Message.JSON is what the plugin will see.
func TestFakeCutsLikeTheHost(t *testing.T) {
	parts := append([]string{"{", "}", "{", "}", "*", " ", ",", "\n", `"`, `"a b"`, "\u00a0"}, slices.Concat(jsonNames, jsonOddNames)...)
	rapid.Check(t, func(t *rapid.T) {
		body := jsonDocument(t)
		for _, name := range everyTarget() {
			likeTheHost(t, body, JSONSpec(jsonTargets[name]()))
		}
		likeTheHost(t, body, "{"+strings.Join(rapid.SliceOf(rapid.SampledFrom(parts)).Draw(t, "parts"), " ")+"}")
	})
	for _, n := range []int{99, 100, 101} {
		likeTheHost(t, []byte(strings.Repeat(`{"a":`, 110)+"1"+strings.Repeat("}", 110)), strings.Repeat("{a", n)+strings.Repeat("}", n))
	}
	for _, n := range []int{9_999, 10_000, 10_001} {
		likeTheHost(t, []byte(strings.Repeat("[", n)+strings.Repeat("]", n)), "{a}")
	}
	likeTheHost(t, []byte("{}"), "{"+strings.Repeat("a", maxSpec-2)+"}")
	likeTheHost(t, []byte("{}"), "{"+strings.Repeat("a", maxSpec-1)+"}")
}

func FuzzFakeCutsLikeTheHost(f *testing.F) {
	f.Add([]byte(`{"action":"a","repository":{"full_name":"b/c","id":1e400},"\u017fender":[{"login":"d"}, 1]}`), "{action repository{full_name} sender{login}}")
	f.Add([]byte(`{"a":{"b":1 , "c":2},"\ud800":3}`), `{*{c},"\ud800"}`)
	f.Add([]byte("0"), "\x00")
	f.Fuzz(func(t *testing.T, body []byte, spec string) { likeTheHost(t, body, spec) })
}

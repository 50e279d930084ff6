package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// written is an append-only file of such commands: a key, an id and a body each.
func written(commands ...[3]string) []byte {
	var b strings.Builder
	for _, c := range commands {
		verb := "XADD"
		if c[2] == "" {
			verb = "XDEL"
		}
		b.WriteString("*4\r\n$4\r\n" + verb + "\r\n$9\r\n" + c[0] + "\r\n$3\r\n" + c[1] + "\r\n$9\r\n" + c[2] + "\r\n")
	}
	return []byte(b.String())
}

func TestLossesOfFailovers(t *testing.T) {
	const in, done, home = "{" + namespace + "/in}:s:5", "{" + namespace + "/in}:tx:queue:done", "{" + namespace + "/home}:tx://chaos/Ledger"
	first := [3]string{in, "1-0", "g1 1 1700 3"}
	second := [3]string{in, "2-0", "g1 2 1700 3"}
	told := [3]string{done, "71-0", "g1 1 1700 next"}
	removed := [3]string{done, "71-0", ""}
	cases := []struct {
		name        string
		f           fallen
		in          []byte
		given       string
		gone, again string
	}{
		{"a replica that had it", fallen{queue: "in", old: written(first), now: written(first)}, nil, "", "", ""},
		{"one that had not", fallen{queue: "in", old: written(first, second), now: written(first)}, nil, "", "g1 2", ""},
		{"what home lost, and in has", fallen{queue: "home", old: written([3]string{home, "1-0", "g1 1 1700 3"})}, written(first), "", "", ""},
		{"what home lost before it went on", fallen{queue: "home", old: written([3]string{home, "1-0", "g1 1 1700 3"})}, written(second), "", "g1 1", ""},
		{"its number was another's", fallen{queue: "home", now: written([3]string{home, "1-0", "g1 3 1700 3"})}, written(first), "g1 3", "g1 3", ""},
		{"known by its number, and there", fallen{queue: "home", now: written([3]string{home, "1-0", "g1 1 1700 3"})}, written(first), "g1 1", "", ""},
		{"a commit that was lost", fallen{queue: "in", old: written(first, told), now: written(first, told), sure: int64(len(written(first)))}, nil, "", "", "g1 1"},
		{"the end of a sending that was lost", fallen{
			queue: "in", old: written(first, told, removed), now: written(first, told), sure: int64(len(written(first, told))),
		}, nil, "", "", "g1 1"},
		{"a commit that the replica had", fallen{queue: "in", old: written(first, told, second), now: written(first, told, second), sure: int64(len(written(first, told)))}, nil, "", "", ""},
	}
	for i := range cases {
		c := &cases[i]
		t.Run(c.name, func(t *testing.T) {
			given := map[string]bool{}
			if c.given != "" {
				given[c.given] = true
			}
			got := lossesOf([]fallen{c.f}, c.in, given)
			gone, again := strings.Join(slices.Sorted(maps.Keys(got.gone)), ","), strings.Join(slices.Sorted(maps.Keys(got.again)), ",")
			if gone != c.gone || again != c.again {
				t.Errorf("gone: %q, again: %q; want %q and %q", gone, again, c.gone, c.again)
			}
		})
	}
}

package life

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "rewrite the results in testdata")

// fakeHost has plugins, a queue and a clock. Its loaded plugins take as much room as their modules have bytes.
type fakeHost struct {
	now      time.Time
	names    []string
	plugins  []*Plugin
	queue    Queue
	room     int             // without any plugin
	seen     map[string]bool // the transitions so far
	onAction func(name string, a Action)
}

func newFakeHost(room int) *fakeHost {
	h := &fakeHost{now: time.Unix(1e9, 0), room: room, seen: map[string]bool{}, onAction: func(string, Action) {}}
	h.queue.Room = func(int) int {
		free := h.room
		for _, p := range h.plugins {
			if !p.IsPermanent && p.status.Running != "" {
				free -= p.size()
			}
		}
		return free
	}
	return h
}

// plugin returns a plugin of the config file if the name begins with "file".
func (h *fakeHost) plugin(name string) *Plugin {
	if !slices.Contains(h.names, name) {
		h.names, h.plugins = append(h.names, name), append(h.plugins, &Plugin{IsPermanent: strings.HasPrefix(name, "file")})
	}
	return h.plugins[slices.Index(h.names, name)]
}

func nameOf(s State) string {
	if s == Idle {
		return "idle"
	}
	return string(s)
}

// step describes the state and the actions that result.
func (h *fakeHost) step(name string, e Event) string {
	p := h.plugin(name)
	before := p.status.State
	actions := p.Step(h.now, e)
	if before == Idle && p.status.State == Queued { // it arrives last
		i := slices.Index(h.names, name)
		h.names, h.plugins = append(slices.Delete(h.names, i, i+1), name), append(slices.Delete(h.plugins, i, i+1), p)
	}
	if before != p.status.State {
		h.seen[nameOf(before)+">"+nameOf(p.status.State)] = true
	}
	words := []string{nameOf(p.status.State)}
	for _, a := range actions {
		h.onAction(name, a)
		switch word := string(a); a {
		case BeginLoad:
			words = append(words, fmt.Sprintf("%s(%s %s)", word, p.load.Role, p.load.Digest))
		case ScheduleRetry:
			words = append(words, fmt.Sprintf("%s(%s)", word, p.status.RetryAt.Sub(h.now)))
		default:
			words = append(words, word)
		}
	}
	if p.status.Rejected != "" {
		words = append(words, "rejected="+p.status.Rejected)
	}
	return strings.Join(words, " ")
}

func (h *fakeHost) serveQueue() (results []string) {
	for {
		i, e := h.queue.Next(h.now, h.plugins)
		if e == nil {
			return results
		}
		results = append(results, h.names[i]+": "+h.step(h.names[i], e))
	}
}

// run performs a line of a script: "wait DURATION", "room BYTES", "next", or a plugin's name, an event, and its keys.
func (h *fakeHost) run(t *testing.T, words []string) string {
	keys := map[string]string{}
	for _, word := range words[min(2, len(words)):] {
		key, value, _ := strings.Cut(word, "=")
		keys[key] = value
	}
	has := func(key string) bool { _, ok := keys[key]; return ok }
	number := func(key string) int { n, _ := strconv.Atoi(keys[key]); return n }
	switch words[0] {
	case "wait":
		pause, _ := time.ParseDuration(words[1])
		h.now = h.now.Add(pause)
		return ""
	case "room":
		h.room, _ = strconv.Atoi(words[1])
		return ""
	case "next":
		if results := h.serveQueue(); len(results) > 0 {
			return strings.Join(results, "; ")
		}
		return "nothing"
	}
	name := words[0]
	deployed := Deployed{Stable: Version{Digest: keys["stable"] + keys["source"], Trust: number("trust")}, Bytes: number("bytes"), IsStored: has("stable"), Share: float64(number("share")) / 100}
	deployed.IsStaged = keys["share"] == "0"
	if has("trial") {
		deployed.Trial = Version{Digest: keys["trial"], Trial: int64(number("number"))}
	}
	took, _ := time.ParseDuration(keys["took"])
	events := map[string][]Event{
		"wanted":    {Wanted{HasWork: has("work")}},
		"deployed":  {deployed},
		"admitted":  {Admitted{}},
		"compiled":  {Compiled{}},
		"loaded":    {Loaded{Started: keys["started"], Cause: Cause(keys["cause"]), Reason: keys["cause"] + keys["text"], Took: took}},
		"observed":  {Observed{IsRunning: has("running"), IsGathering: has("gathering"), HasBacklog: has("backlog"), IsDrained: has("drained"), Units: int64(number("units")), Denials: int64(number("denials"))}},
		"dismissed": {Dismissed{}},
		"arrives":   {Wanted{HasWork: !has("idle")}, deployed},
		"runs":      {Wanted{HasWork: !has("idle")}, deployed, Admitted{}, Loaded{Started: deployed.Stable.Digest}},
	}[words[1]]
	if events == nil {
		t.Fatalf("there is no event %q", words[1])
	}
	var result string
	for _, e := range events {
		result = h.step(name, e)
	}
	return result
}

// A script has a line "INPUT -> RESULT" for each event. An empty line begins with a new host.
func TestScripts(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	seen := map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		h, lines := newFakeHost(100), strings.Split(string(text), "\n")
		for i, line := range lines {
			input, want, _ := strings.Cut(line, " -> ")
			switch {
			case line == "":
				maps.Copy(seen, h.seen)
				h = newFakeHost(100)
			case !strings.HasPrefix(line, "#"):
				got := h.run(t, strings.Fields(input))
				if got != want && *update {
					lines[i] = fmt.Sprintf("%-44s -> %s", strings.TrimSpace(input), got)
				} else if got != want {
					t.Errorf("%s:%d: %s\n got %s\nwant %s", file, i+1, input, got, want)
				}
			}
		}
		if *update {
			_ = os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644) // the diff shows it
		}
	}
	if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, transitions) {
		t.Errorf("the scripts have the transitions\n%v, want\n%v", got, transitions)
	}
}

// transitions are all that one event can make.
var transitions = strings.Fields(`
	failed>leaving failed>loading failed>running failed>undeployed idle>queued leaving>idle loading>failed loading>leaving loading>running
	loading>undeployed queued>idle queued>loading queued>undeployed running>leaving undeployed>loading`)

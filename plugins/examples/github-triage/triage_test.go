package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/plugins/examples/internal/exampletest"
)

// TestWebhooks runs all bodies through the compiled plugin: 235 are triaged, 38 have no repository.
func TestWebhooks(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) != 273 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	p := exampletest.Load(t)
	count := make(map[model.Verdict]int)
	for _, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		event, _, _ := strings.Cut(filepath.Base(file), "__")
		s := exampletest.Run(t, p, body, map[string]string{"event": event})
		count[s.Verdict]++
		switch s.Verdict {
		case model.VerdictCommit:
			wantTriaged(t, file, event, body, s)
		case model.VerdictDeadLetter:
			if s.Reason != "NoRepository" || !strings.Contains(s.Description, event) || len(s.Effects) != 0 {
				t.Errorf("%s: %+v", file, s)
			}
		default:
			t.Errorf("%s: %+v", file, s)
		}
	}
	if count[model.VerdictCommit] != 235 || count[model.VerdictDeadLetter] != 38 {
		t.Errorf("counts by verdict: %v, want 235 commits and 38 dead letters", count)
	}
}

// wantTriaged compares what the plugin sent with the body, read the slow way.
func wantTriaged(t *testing.T, file, event string, body []byte, s model.Settlement) {
	t.Helper()
	var hook map[string]any
	if err := json.Unmarshal(body, &hook); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	text := func(v any) string { s, _ := v.(string); return s }
	inner := func(name, key string) string { m, _ := hook[name].(map[string]any); return text(m[key]) }
	want := triaged{event, text(hook["action"]), inner("repository", "full_name"), inner("sender", "login")}
	var got triaged
	if len(s.Effects) != 1 || s.Effects[0].Queue != "triaged" {
		t.Fatalf("%s: %+v", file, s.Effects)
	}
	if err := json.Unmarshal(s.Effects[0].Message.Body, &got); err != nil || got != want {
		t.Errorf("%s: sent %+v, want %+v (%v)", file, got, want, err)
	}
}

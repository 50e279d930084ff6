package cli

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/deploy"
)

func savedAs(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAByteOrderMarkIsNoPartOfASecret(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"\ufeffkey\r\n", "\xff\xfek\x00e\x00y\x00\r\x00\n\x00"} {
		path := savedAs(t, filepath.Join(t.TempDir(), "secret"), text)
		password, _ := cmdutil.ReadSecret(path)
		secret, err := deploy.ReadSecret(&config.File{}, config.Secret{File: path}, nil)
		if password != "key" || secret != "key" {
			t.Errorf("%q is read as %q and %q, %v", text, password, secret, err)
		}
	}
}

func TestOrdinaryFormsOfAConfigFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	savedAs(t, filepath.Join(dir, "schema.json"), "\ufeff{}")
	f, err := config.Load(savedAs(t, filepath.Join(dir, "f.yaml"), `
host: {cache: compiled}
message_types: [{name: m, validation: json_schema, schemas: [schema.json]}]
queues: [{name: q, retention: True, archive: TRUE, auto_end: Off}]`))
	if err != nil {
		t.Fatal(err)
	}
	defs, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	if q := defs.Queues[0]; !q.Retention || !q.Archive || q.AutoEnd || f.Host.Cache != filepath.Join(dir, "compiled") {
		t.Errorf("got %+v and the cache %s", q, f.Host.Cache)
	}
}

func TestYAMLErrorsNameTheirOwnCause(t *testing.T) {
	t.Parallel()
	var into struct {
		Clock time.Time `yaml:"clock"`
	}
	for text, c := range map[string]struct{ want, not string }{
		"cron: @daily":    {"in quotes", "tab"},
		"a:\n\tb: 1":      {"indent with spaces", "quotes"},
		"clock: tomorrow": {"such as 2026-11-30T00:00:00Z", "2006"},
	} {
		if _, err := config.Decode("f.yaml", []byte(text), &into); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), c.not) {
			t.Errorf("%q: got %v, want %q without %q", text, err, c.want, c.not)
		}
	}
}

func TestCasesInSubfoldersAreFound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"a.yaml", "more/b.YML"} {
		savedAs(t, filepath.Join(dir, name), "cases:\n- name: c\n  steps:\n  - messages: [{body: x}]\n")
	}
	savedAs(t, filepath.Join(dir, "bodies", "order.yaml"), "item: 1\n")
	if files, err := cases.Find(dir); err != nil || len(files) != 2 {
		t.Errorf("found %d files, %v; want 2", len(files), err)
	}
}

func TestBothSpellingsRemoveAProperty(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.must(words("send q --body kept --prop a=1 --prop b=2")...)
	s.must(words("message edit q 1 --prop-remove a")...)
	s.must(words("receive q --settle abandon --remove-prop b")...)
	if out := s.text("peek", "q", "--where", "a IS NULL AND b IS NULL"); !strings.Contains(out, "kept") {
		t.Errorf("the message still has a property:\n%s", out)
	}
}

func TestDeadLetteringSetsProperties(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.must(words("send q --body kept --prop a=1")...)
	s.must(words("receive q --settle dead-letter --prop line:=7 --prop-remove a")...)
	if out := s.text("peek", "q/$DeadLetterQueue", "--where", "a IS NULL AND line = 7"); !strings.Contains(out, "kept") {
		t.Errorf("the dead letter has other properties:\n%s", out)
	}
}

func TestDeadLetteringByNumberSetsProperties(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	large := strings.Repeat("x", 25_000)
	for i, flags := range []string{"--body ready", "--body scheduled --delay 1h"} {
		s.must(words("send q --prop a=" + large + " --prop b=" + large + " " + flags)...)
		deadLetter := "message dead-letter q " + strconv.Itoa(i+1)
		wantContains(t, s.run(words(deadLetter+" --prop c="+large)...).err, "HeaderSizeExceeded")
		wantContains(t, s.run(words(deadLetter+" --prop-remove parley.uid")...).err, "parley.uid")
		s.must(words(deadLetter + " --prop line:=7 --prop-remove a")...)
	}
	wantContains(t, s.text("peek", "q/$DeadLetterQueue", "--where", "a IS NULL AND b IS NOT NULL AND line = 7"), "ready", "scheduled")
}

package guest

import (
	"strings"
	"sync"
	"testing"

	"parley/host/guest/internal/memfs"
	"parley/internal/model"
	"parley/internal/runner/packed"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func withFiles(t testing.TB, module []byte, entries ...packed.Entry) []byte {
	t.Helper()
	archive, err := packed.Archive(entries)
	if err != nil {
		t.Fatal(err)
	}
	module, _ = packed.WithSection(module, packed.FilesSection, archive)
	return module
}

func filesModule(t testing.TB) []byte {
	return withFiles(t, goGuest(t, "testdata/files"),
		packed.Entry{Path: "templates", IsFolder: true}, packed.Entry{Path: "templates/é.html", Content: []byte("<p>")})
}

func wantPrinted(t *testing.T, p *Plugin, steps, want string) {
	t.Helper()
	res := attemptOf(t, p, steps)
	var lines []string
	for _, line := range res.Logs {
		lines = append(lines, line.Text)
	}
	if got := strings.Join(lines, " "); got != want || res.Settlement.Verdict != model.VerdictCommit {
		t.Errorf("%s: got %q (%s), want %q", steps, got, res.Settlement.FailText, want)
	}
}

func TestFiles(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	module := filesModule(t)
	p := load(t, module, Options{Limits: Limits{TmpBytes: 3 << 20, TmpFiles: 300}})

	t.Run("each attempt has the packed files and its own empty tmp", func(t *testing.T) {
		var attempts sync.WaitGroup
		for range 4 {
			attempts.Go(func() {
				for range 3 {
					wantPrinted(t, p, "walk .;read templates/é.html;write /tmp/a;read tmp/a", ". templates templates/é.html tmp <p> written")
					wantPrinted(t, p, "write out.pdf;write templates/b;walk .;read /out.pdf", ". out.pdf templates templates/b templates/é.html tmp written")
				}
			})
		}
		attempts.Wait()
	})
	t.Run("no path reaches the host", func(t *testing.T) {
		wantPrinted(t, p, "optional /etc/passwd;optional files_test.go;optional /tmp/../etc/passwd", "true true true")
		wantRollback(t, attemptOf(t, p, "read ../guest/files_test.go"), model.ReasonHandlerError, "open ../guest/files_test.go: ")
	})
	t.Run("errors name the remedy", func(t *testing.T) {
		for steps, want := range map[string]string{
			"write templates/é.html":             "Read-only file system (packed files are read-only",
			"remove templates/é.html":            "Read-only file system (packed files are read-only",
			"remove /tmp":                        "Read-only file system",
			"read fonts/a.ttf":                   "what its plugin.yaml lists under files)",
			"glob mail/*.txt":                    "what its plugin.yaml lists under files)",
			"read /tmp/start":                    "(/tmp is empty at the start of each attempt",
			"leak;forever write-leaked":          "No space left on device (written files are limited to 3145728 bytes: set limits: {tmp_bytes: 4MiB}",
			"forever create":                     "No space left on device (at most 300 files and folders can be created: set limits: {tmp_files: 3000}",
			"forever leak":                       "Too many open files (at most 256 files can be open",
			"read " + strings.Repeat("a/", 3000): "File name too long",
		} {
			wantRollback(t, attemptOf(t, p, steps), model.ReasonHandlerError, want)
		}
		if got := attemptOf(t, p, "optional a.json;other").Settlement.FailText; got != "unknown verb other" {
			t.Errorf("an unrelated error became %q", got)
		}
	})
	t.Run("a descriptor of an earlier attempt reaches no file", func(t *testing.T) {
		p.CloseIdle(0)
		wantPrinted(t, p, "leak", "")
		wantRollback(t, attemptOf(t, p, "leak;write-leaked"), model.ReasonHandlerError, "Bad file number")
	})
	t.Run("leaked descriptors fail no later attempt", func(t *testing.T) {
		for range memfs.MaxOpen / 3 {
			wantPrinted(t, p, "leak;leak;leak;leak", "")
		}
	})
	t.Run("a file never gets the descriptor of a standard stream", func(t *testing.T) {
		wantPrinted(t, p, "close-stdin;read templates/é.html", "<p>")
	})
	t.Run("writes are metered and reported", func(t *testing.T) {
		p.CloseIdle(0)
		res := attemptOf(t, p, "leak;write-leaked;write-leaked")
		if res.Usage.TmpBytes != 2<<20 || res.Usage.TmpFiles != 1 || res.Fuel < 2<<20 {
			t.Errorf("usage %+v, fuel %d", res.Usage, res.Fuel)
		}
		limited := load(t, module, Options{Limits: Limits{Fuel: 5_000_000}})
		wantRollback(t, attemptOf(t, limited, "leak;forever write-leaked"), model.ReasonFuelExhausted, "")
	})
}

func TestDamagedFilesAreRejected(t *testing.T) {
	module := withFiles(t, wat(t, "empty"), packed.Entry{Path: "a", Content: []byte("content")})
	module = []byte(strings.Replace(string(module), "content", "contemt", 1))
	_, checked := Check(module, Options{})
	_, inspected := Inspect(module, Limits{})
	for _, err := range []error{checked, inspected} {
		if err == nil || !strings.Contains(err.Error(), "packed files are damaged") {
			t.Errorf("got %v", err)
		}
	}
}

// wazero would allocate 16 GiB for this descriptor, and walk through these lengths.
func TestFileParametersAreBounded(t *testing.T) {
	in := newProxy(t, Options{}, dialogInvocation()).in
	call := func(name string, stack ...uint64) int64 {
		return fileFunction(name, wazeroWASI()[name])(in, in.module.Memory(), stack)
	}
	in.module.Memory().WriteString(0, "tmp")
	for _, c := range []struct{ got, want int64 }{
		{call("path_open", 3, 0, 0, 3, 0, 0, 0, 0, 8), 0},
		{call("fd_renumber", 4, 1<<20), wasiBadf},
		{call("fd_renumber", 4, 9), 0},
		{call("fd_read", 9, 64, maxVectors+1, 8), wasiInval},
		{call("path_rename", 3, 0, 3, 3, 0, 1<<30), wasiNameTooLong},
		{call("path_rename", 3, 0, 1<<30, 3, 0, 3), wasiNameTooLong},
		{call("path_unlink_file", 3, 0, 1<<30), wasiNameTooLong},
	} {
		if c.got != c.want {
			t.Errorf("got errno %d, want %d", c.got, c.want)
		}
	}
}

func TestArgumentsAndEnvironment(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	module := filesModule(t)
	wantPrinted(t, load(t, module, Options{Env: map[string]string{"GOMEMLIMIT": "off"}}), "start", `["plugin"] ["GOMEMLIMIT=off"]`)

	secrets := NewSecrets(map[string]string{"api_key": "first-secret", "NOT_GRANTED": "x"})
	p := load(t, module, Options{
		Args: []string{"--title", "a b", ""}, Env: map[string]string{"EMPTY": "", "GOMEMLIMIT": "off", "URL": "a=é"},
		Secrets: secrets, Capabilities: []Capability{SecretOf + "api_key"},
	})
	const atStart = `["plugin" "--title" "a b" ""] ["EMPTY=" "GOMEMLIMIT=off" "URL=a=é" "api_key=***"]`
	wantPrinted(t, p, "start;length api_key", atStart+" 12")
	secrets.Replace(map[string]string{"api_key": "the-second-secret"})
	wantPrinted(t, p, "start;length api_key", atStart+" 17")

	_, err := Load(t.Context(), module, Options{CacheDir: compiled.Dir(), Env: map[string]string{"CRASH": "1"}})
	if err == nil || !strings.Contains(err.Error(), "CRASH is set") {
		t.Errorf("a module that started with another environment: got %v", err)
	}
}

package cli

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rivo/uniseg"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// seen is what a person sees of a command on a terminal so wide (0: it does not tell).
func (s cli) seen(width uint16, args ...string) string {
	s.t.Helper()
	person, program := terminal(s.t)
	if err := unix.IoctlSetWinsize(int(program.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: width}); err != nil {
		s.t.Fatal(err)
	}
	shown := make(chan string)
	go func() {
		text, _ := io.ReadAll(person) // ends with an error when the terminal is closed
		shown <- strings.ReplaceAll(string(text), "\r\n", "\n")
	}()
	var errs safeBuffer
	code := run(s.t.Context(), append(args, "--redis", s.redis, "--namespace", s.ns), program, &errs, strings.NewReader(""))
	_ = program.Close()
	text := <-shown
	if code != 0 {
		s.t.Errorf("parley %s: exit %d: %s", strings.Join(args, " "), code, errs.String())
	}
	return text
}

// Names as they are in the field; the Chinese and Japanese characters take two columns each.
const (
	longQueue   = "orders-europe-north-warehouse-retry-queue-for-customers-"
	wideQueue   = "値段倉庫在庫管理注文処理キュー東京大阪名古屋値段倉庫在庫管理注文処理キュー東京大阪名古屋"
	longService = "//shop/europe/north/warehouse/the/Inventory/of/everything/that/we/have"
	longQueues  = "queues: [{name: " + longQueue + "a}, {name: " + longQueue + "b}, {name: " + wideQueue + "}]\n" +
		"services: [{name: " + longService + ", queue: " + longQueue + "b, contracts: [DEFAULT, " + longService + "/Contract]}]\n" +
		"message_types: [{name: " + longService + "/Type}]\n" +
		"contracts: [{name: " + longService + "/Contract, messages: {" + longService + "/Type: any}}]\n" +
		"schedules: [{name: " + longQueue + "nightly, cron: 0 2 * * *, time_zone: America/Argentina/ComodRivadavia, to: " + longService + "}]\n" +
		"priorities: [{name: " + longQueue + "first, contract: " + longService + "/Contract, local_service: " + longService + ", level: 9}]\n" +
		"event_notifications: [{event: queue_disabled, queue: " + longQueue + "a, to: " + longService + "}]\n"
)

// TestCommandsFitTheTerminal runs every command that prints a table, on names and texts that are too long for it.
func TestCommandsFitTheTerminal(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "1")
	s := newCLI(t)
	s.apply(longQueues)
	handle := s.must("dialog", "begin", "--from", longService, "--to", longService).object(t)["conversation_handle"].(string)
	s.must("dialog", "send", handle, "--body", strings.Repeat("値段 ", 50))
	reason := strings.Repeat("it failed for a reason that takes many words, ", 4)
	for _, queue := range []string{longQueue + "a", wideQueue} {
		s.must("send", queue, "--count", "3", "--body", `{"customer":"`+strings.Repeat("値段", 50)+`"}`)
		s.must("receive", queue, "--settle", "dead-letter", "--reason", "ThisOrderHasNoLinesAtAllSoNobodyKnowsWhatToSend", "--description", reason)
		s.must("receive", queue, "--settle", "dead-letter", "--description", reason)
		s.must("deadletter", "resubmit", queue, "1")
	}
	s.publish(model.MonitorReport{Queue: longQueue + "a", Plugin: longQueue + "plugin", State: "RECEIVES_OCCURRING", LastActivated: time.Now(), LastError: reason})
	file := writeFile(t, "f.yaml", longQueues)
	for _, line := range []string{
		"apply --dry-run -f " + file, "queue list", "queue show " + longQueue + "b", "queue show " + wideQueue, "peek " + wideQueue, "peek " + longQueue + "a",
		"receive --settle none " + wideQueue, "receive --settle abandon --max 2 " + longQueue + "a", "deadletter list " + wideQueue, "events", "monitor --once",
		"monitor --once --hosts", "dialog list", "dialog show " + handle, "doctor", "audit",
		"service list", "service show " + longService, "schedule list", "schedule show " + longQueue + "nightly", "contract list", "type list", "priority list",
		"notification list",
	} {
		for _, width := range []uint16{0, 80, 60, 133} {
			text := strings.TrimPrefix(s.seen(width, words(line)...), "\x1b[H\x1b[2J")
			if width == 0 {
				width = term.DefaultWidth
			}
			text, _, _ = strings.Cut(text, "for later events: ") // a command is copied whole
			if wide := widest(text); uniseg.StringWidth(wide) > int(width) && strings.Contains(strings.TrimSpace(wide), " ") {
				t.Errorf("parley %s: %d columns of %d: %s", line, uniseg.StringWidth(wide), width, wide)
			}
			if strings.Contains(text, "\x1b") {
				t.Errorf("parley %s: colours with NO_COLOR: %q", line, text)
			}
		}
	}
	for line, whole := range map[string]string{"queue list": wideQueue, "deadletter list " + wideQueue: strings.TrimSpace(reason), "peek " + wideQueue: strings.Repeat("値段", 50)} {
		if text := s.table(words(line)...); !strings.Contains(text, whole) || strings.Contains(text, "not shown") {
			t.Errorf("parley %s into a pipe lacks %s: %s", line, whole, text)
		}
		if text := s.seen(80, append(words(line), "--wide")...); !strings.Contains(text, whole) || strings.Contains(text, "not shown") {
			t.Errorf("parley %s --wide lacks %s: %s", line, whole, text)
		}
	}
}

// TestHelpFitsTheTerminal: that of every command, and nothing of it is lost.
func TestHelpFitsTheTerminal(t *testing.T) {
	t.Parallel()
	s := cli{t, "redis://127.0.0.1:1", "default"}
	var look func(cmd *cobra.Command, path ...string)
	look = func(cmd *cobra.Command, path ...string) {
		text := s.seen(80, append(path, "--help")...)
		if line := widest(text); uniseg.StringWidth(line) > 80 {
			t.Errorf("parley %s --help has %d columns: %s", strings.Join(path, " "), uniseg.StringWidth(line), line)
		}
		if whole := s.table(append(path, "--help")...); strings.Join(strings.Fields(text), " ") != strings.Join(strings.Fields(whole), " ") {
			t.Errorf("parley %s --help says\n%s\non a terminal and else\n%s", strings.Join(path, " "), text, whole)
		}
		for _, sub := range cmd.Commands() {
			look(sub, append(slices.Clone(path), sub.Name())...)
		}
	}
	look(rootCommand((&app{}).deps()))
}

// TestColoursAreForTerminals: and only for those that have them, and people who want them.
func TestColoursAreForTerminals(t *testing.T) {
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("queue", "disable", "hooks")
	for _, tc := range []struct {
		term, no string
		colored  bool
	}{{"xterm", "", true}, {"xterm", "1", false}, {"dumb", "", false}} {
		t.Setenv("TERM", tc.term)
		t.Setenv("NO_COLOR", tc.no)
		if text := s.seen(80, "queue", "list"); strings.Contains(text, term.ColorBad+"disabled"+term.ColorReset) != tc.colored || strings.Contains(text, "\x1b") != tc.colored {
			t.Errorf("TERM=%s NO_COLOR=%s: %q", tc.term, tc.no, text)
		}
		if text := s.table("queue", "list") + s.table("monitor", "--once"); strings.Contains(text, "\x1b") {
			t.Errorf("into a pipe: %q", text)
		}
	}
	if text := s.seen(80, "monitor", "--once"); strings.Contains(text, "\x1b") {
		t.Errorf("a dumb terminal is told to go back: %q", text)
	}
}

// TestTimesAreLocal: people read the time of their clocks, with its zone, or UTC when they say so; scripts always UTC.
func TestTimesAreLocal(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--body", "x")
	at, err := time.Parse(time.RFC3339, s.must("peek", "hooks").object(t)["enqueued_time"].(string))
	if err != nil || at.Location() != time.UTC {
		t.Fatalf("JSON has %v (%v)", at, err)
	}
	tokyo := at.In(time.FixedZone("JST", 9*3600))
	for _, tc := range []struct{ flag, form, want string }{
		{"--utc=false", "table", tokyo.Format("2006-01-02 15:04:05.000 JST")},
		{"--utc", "table", at.Format("2006-01-02 15:04:05.000 UTC")},
		{"--utc=false", "json", at.Format("2006-01-02T15:04:05.000Z")},
	} {
		cmd, out, errs := command(t, "peek", "hooks", "--redis", s.redis, "--namespace", s.ns, "-o", tc.form, tc.flag)
		cmd.Env = append(cmd.Env, "TZ=Asia/Tokyo")
		if code := exitCode(t, cmd.Run()); code != 0 || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s -o %s: exit %d, %s%s, want %s", tc.flag, tc.form, code, out.String(), errs.String(), tc.want)
		}
	}
}

// widest is the width of the widest line of a text.
func widest(text string) (line string) {
	for l := range strings.Lines(text) {
		if l = strings.TrimSuffix(l, "\n"); uniseg.StringWidth(l) > uniseg.StringWidth(line) {
			line = l
		}
	}
	return line
}

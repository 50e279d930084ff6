package cli

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

// completed is what a shell is told when Tab is pressed at the end of line.
func completed(t *testing.T, line string) string {
	t.Helper()
	var out, errs safeBuffer
	code := run(t.Context(), append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Split(line, " ")...), &out, &errs, strings.NewReader(""))
	names, directive, ok := strings.Cut("\n"+out.String(), "\n:")
	if code != 0 || errs.String() != "" || !ok {
		t.Errorf("%q: exit %d, %q, %q", line, code, out.String(), errs.String())
	}
	if directive == "0\n" {
		names += "\nfiles"
	}
	return strings.Join(strings.Fields(names), " ")
}

// TestCompletionKnowsTheNames of queues, dead-letter paths, services and plugins, wherever a command takes one.
func TestCompletionKnowsTheNames(t *testing.T) {
	s := newCLI(t)
	s.apply("queues: [{name: hooks}, {name: web}]\nservices: [{name: //shop/Web, queue: web, contracts: [DEFAULT]}]\n")
	t.Setenv("PARLEY_REDIS", s.redis)
	t.Setenv("PARLEY_NAMESPACE", s.ns)
	for line, want := range map[string]string{
		"queue show ":              "hooks web",
		"queue show w":             "web",
		"queue show web ":          "",
		"send ":                    "hooks web",
		"audit web ":               "hooks",
		"dialog list --queue ":     "hooks web",
		"peek h":                   "hooks hooks/$DeadLetterQueue",
		"deadletter list hooks/":   "hooks/$DeadLetterQueue",
		"dialog begin --from ":     "//shop/Web",
		"dialog begin --to //shop": "//shop/Web",
		"peek web --from ":         "files", // a number
		"settle web token ab":      "abandon",
		"queue list --output ":     "table json",
		"plugin inspect ":          "files",
		"apply -f ":                "files",
		"queue d":                  "delete disable",
		"completion ":              "bash fish powershell zsh",
		"peek --namespace none ":   "",
		"peek --namespace a/b ":    "",
	} {
		if got := completed(t, line); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

// publish tells of a host that serves a queue, without one.
func (s cli) publish(m model.MonitorReport) {
	s.t.Helper()
	c, err := cmdutil.Connect(s.t.Context(), cmdutil.ConnectOptions{URL: s.redis, Namespace: s.ns})
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	if err := inclient.Store(c.Client).PublishHost(s.t.Context(), model.HostReport{Name: "one:1", Monitors: []model.MonitorReport{m}}, time.Hour); err != nil {
		s.t.Fatal(err)
	}
}

// TestCompletionKnowsPlugins that hosts serve, for whatever command or flag is to take one.
func TestCompletionKnowsPlugins(t *testing.T) {
	s := newCLI(t)
	s.publish(model.MonitorReport{Queue: "hooks", Plugin: "triage"})
	t.Setenv("PARLEY_REDIS", s.redis)
	t.Setenv("PARLEY_NAMESPACE", s.ns)
	d := (&app{getenv: os.Getenv}).deps()
	root, cmd := rootCommand(d), &cobra.Command{Use: "look PLUGIN", Run: func(*cobra.Command, []string) {}}
	root.AddCommand(cmd)
	cmd.SetContext(t.Context())
	completion(d).addTo(root)
	if got, _ := cmd.ValidArgsFunction(cmd, nil, "tr"); len(got) != 1 || got[0] != "triage" {
		t.Errorf("got %q", got)
	}
}

// TestCompletionIsSilentWithoutABroker: one that is away, and one that accepts and never answers.
func TestCompletionIsSilentWithoutABroker(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	for _, address := range []string{"127.0.0.1:1", silent.Addr().String()} {
		t.Setenv("PARLEY_REDIS", "redis://"+address)
		if got := completed(t, "queue show "); got != "" {
			t.Errorf("got %q", got)
		}
	}
}

func TestCompletionScripts(t *testing.T) {
	t.Parallel()
	for _, sh := range []string{"bash", "zsh", "fish"} {
		var out, errs safeBuffer
		if code := run(t.Context(), []string{"completion", sh}, &out, &errs, nil); code != 0 || !strings.Contains(out.String(), cobra.ShellCompRequestCmd) {
			t.Errorf("%s: exit %d, %s", sh, code, errs.String())
		}
	}
}

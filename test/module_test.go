package test

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// shell runs commands in one folder, with extra environment variables.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func (sh shell) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(sh.t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Env = sh.dir, append(os.Environ(), sh.env...)
	return cmd
}

func (sh shell) run(args ...string) string {
	sh.t.Helper()
	out, err := sh.command(args...).CombinedOutput()
	if err != nil {
		sh.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func (sh shell) rejects(want string, args ...string) {
	sh.t.Helper()
	if out, err := sh.command(args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		sh.t.Errorf("%s: want a failure with %q, got %v\n%s", strings.Join(args, " "), want, err, out)
	}
}

func (sh shell) write(name, text string) {
	check(os.WriteFile(filepath.Join(sh.dir, name), []byte(text), 0o600))
}

// buildShop builds testdata/shop as a separate module that gets this working tree from a git URL, as docs/operations/embedding.md describes.
func buildShop(t *testing.T) shell {
	t.Helper()
	const remote = "git.example.test/team/parley" // git maps it to a local repository, so nothing is dialled
	repo := filepath.Join(t.TempDir(), "parley.git")
	here := shell{t: t, dir: ".."}
	here.run("git", "init", "-q", "--bare", "-b", "main", repo)
	// With fixed dates, an unchanged tree is the same version and adds nothing to the module cache.
	for _, who := range []string{"AUTHOR", "COMMITTER"} {
		here.env = append(here.env, "GIT_"+who+"_NAME=test", "GIT_"+who+"_EMAIL=test@example.test", "GIT_"+who+"_DATE=2026-01-01T00:00:00Z")
	}
	here.run("git", "--git-dir", repo, "--work-tree", ".", "add", "-A")
	here.run("git", "--git-dir", repo, "--work-tree", ".", "-c", "commit.gpgsign=false", "commit", "-qm", "snapshot")

	sh := shell{t: t, dir: t.TempDir(), env: []string{
		"GOPRIVATE=git.example.test", "GOWORK=off", "GIT_ALLOW_PROTOCOL=file:https",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repo + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + remote,
	}}
	sh.write("main.go", string(must(os.ReadFile("testdata/shop/main.go"))))
	_, documented, _ := strings.Cut(string(must(os.ReadFile("../docs/operations/embedding.md"))), "// worker/main.go\n")
	documented, _, _ = strings.Cut(documented, "```")
	check(os.Mkdir(filepath.Join(sh.dir, "worker"), 0o700))
	sh.write("worker/main.go", documented)
	sh.run("go", "mod", "init", "shop")
	sh.run("go", "mod", "edit", "-replace", "parley="+remote+".git@main")
	sh.run("go", "mod", "tidy")
	sh.run("go", "build", "-o", "bin/", "./...")
	return sh
}

func TestAnotherModuleEmbedsAFullHost(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	cli := must(compiled.Parley(t.Context()))
	sh := buildShop(t)
	sh.env = []string{"PARLEY_REDIS=" + redistest.Borrow(t).URL(), "PARLEY_NAMESPACE=shop"}
	sh.write("parley.yaml", "host: {cache: cache}\nqueues: [{name: sink, max_delivery_count: 1}]\nplugins: [{name: sink, queue: sink, source: commits.wasm}]")
	sh.write("commits.wasm", committingModule)
	sh.write("fails.wasm", strings.TrimSuffix(committingModule, "\x00\x0b")+"\x01\x0b")

	var log bytes.Buffer
	shop := sh.command("./bin/shop")
	shop.Stderr = &log
	stdout := must(shop.StdoutPipe())
	check(shop.Start())
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		t.Fatalf("the program ended with %v:\n%s", shop.Wait(), &log)
	}

	hosts := sh.run(cli, "monitor", "--once", "--hosts", "-o", "json")
	if strings.Count(hosts, `"host":"shop-1"`) != 2 || !strings.Contains(hosts, `"queue":"orders"`) {
		t.Errorf("monitor --hosts:\n%s", hosts)
	}
	if table := sh.run(cli, "monitor", "--once", "--hosts"); !strings.Contains(table, " native ") {
		t.Errorf("the native handler has a version:\n%s", table)
	}
	sh.rejects("shop-1", cli, "queue", "delete", "orders", "--yes")

	sh.run(cli, "send", "orders", "--body", "first")
	redistest.Eventually(t, "both handlers to commit", func() bool {
		return strings.Count(sh.run(cli, "monitor", "--once", "--hosts", "-o", "json"), `"committed":1`) == 2
	})

	sh.run(cli, "plugin", "deploy", "sink", "--file", "fails.wasm")
	sh.run(cli, "send", "orders", "--body", "second")
	redistest.Eventually(t, "the deployed version to fail", func() bool {
		return strings.Contains(sh.run(cli, "deadletter", "list", "sink", "-o", "json"), `"body":"second"`)
	})
	sh.rejects("native handler", cli, "plugin", "deploy", "orders", "--file", "fails.wasm")

	check(shop.Process.Signal(syscall.SIGTERM))
	if err := shop.Wait(); err != nil || !strings.Contains(log.String(), "no-such.sock") {
		t.Errorf("want exit 0 and a line of go-redis, got %v:\n%s", err, &log)
	}
	sh.run(cli, "queue", "delete", "orders", "--yes")
}

//go:build long

// Package installtest installs Parley in each supported way and uses it as a new user would. It tests the committed HEAD and must run as root.
package installtest

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
)

// nobody is the user and group that run the installed binaries.
const nobody = 65534

func TestMain(m *testing.M) { redistest.Main(m) }

func TestInstalledParleyWorksWithoutTheCheckout(t *testing.T) {
	if os.Getuid() != 0 {
		t.Fatal("run this test as root: it installs a .deb into a temporary root and switches to the user nobody")
	}
	dir := publicTempDir(t)
	asRoot := shell{dir: dir, env: os.Environ()}
	source := shell{dir: ".", env: os.Environ()}.run(t, "git rev-parse --show-toplevel")
	asRoot.run(t, `git clone -q "file://$1" checkout`, source)
	asRoot.run(t, `make -C checkout install PREFIX="$PWD/prefix"`)
	asRoot.run(t, `make -C checkout dist DIST="$PWD/dist" PLATFORMS="$1"`, "linux/"+runtime.GOARCH)
	asRoot.run(t, `rm -rf checkout && cd dist && sha256sum -c SHA256SUMS`)
	asRoot.run(t, `mkdir archive && tar -xzf dist/*.tar.gz -C archive --strip-components 1 && test -s archive/docs/reference/cli.md`)
	installDeb(t, asRoot)

	// One home for all three, so that Go's standard library is compiled for WebAssembly once.
	asRoot.run(t, `install -d -o nobody home`)
	for name, bin := range map[string]string{"deb": "root/usr/bin", "archive": "archive", "make install": "prefix/bin"} {
		t.Run(name, func(t *testing.T) {
			user := shell{dir: asRoot.run(t, `folder=$(mktemp -d -p "$PWD") && chown nobody "$folder" && echo "$folder"`), uid: nobody, env: []string{
				"HOME=" + filepath.Join(dir, "home"),
				"PATH=" + filepath.Join(dir, bin) + ":" + asRoot.run(t, "go env GOROOT") + "/bin:/usr/bin:/bin",
				"GOPROXY=off", // a new plugin must need no download
				"PARLEY_REDIS=" + redistest.Start(t).URL(),
			}}
			if story := user.run(t, "parley demo"); !strings.Contains(story, "checks passed") {
				t.Errorf("parley demo printed:\n%s", story)
			}
			user.run(t, "parley docs cli | grep -q sample-config")
			servesNewPlugin(t, user)
		})
	}
}

// installDeb has dpkg install the package into the folder root. The dependencies are checked against the machine's own packages.
func installDeb(t *testing.T, s shell) {
	s.run(t, `apt-get install --simulate --no-install-recommends ./dist/*.deb`)
	s.run(t, `mkdir -p root/var/lib/dpkg root/etc && touch root/var/lib/dpkg/status root/etc/passwd root/etc/group`)
	const install = `dpkg --root="$PWD/root" --log=/dev/null --force-depends --force-script-chrootless --path-include='*' -i dist/*.deb`
	s.run(t, install)
	s.run(t, `sed -i 's/^Version: .*/Version: 0.10.0/' root/var/lib/dpkg/status`)
	if said := s.run(t, install); !strings.Contains(said, "parley upgrade-format --dry-run") { // an upgrade, when the user exists
		t.Errorf("an upgrade from 0.10 printed no steps:\n%s", said)
	}
	s.run(t, `grep -q '^parley:' root/etc/passwd`)
	s.run(t, `grep -q '^ExecStart=/usr/bin/parley serve' root/lib/systemd/system/parley.service`)
	for _, file := range []string{"bash-completion/completions/parley", "zsh/vendor-completions/_parley", "fish/vendor_completions.d/parley.fish", "doc/parley/docs/reference/cli.md"} {
		s.run(t, `test -s "root/usr/share/$1"`, file)
	}
}

// servesNewPlugin creates a plugin, serves it, and waits until it has handled a message.
func servesNewPlugin(t *testing.T, user shell) {
	user.run(t, "parley plugin new greeter")
	user.run(t, `printf '%s\n' 'queues: [{name: greetings}]' 'plugins: [{name: greeter, source: ./greeter, queue: greetings}]' >parley.yaml`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	serve := user.command(ctx, "exec parley serve -f parley.yaml 2>serve.log")
	stdout, err := serve.StdoutPipe()
	if err := errors.Join(err, serve.Start()); err != nil {
		t.Fatal(err)
	}
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		t.Fatalf("serve printed %q and logged:\n%s", line, user.run(t, "cat serve.log"))
	}
	user.run(t, "parley send greetings --body Ada")
	redistest.Eventually(t, "the plugin's greeting", func() bool { return strings.Contains(user.run(t, "cat serve.log"), "Hello, Ada!") })
	if err := errors.Join(serve.Process.Signal(syscall.SIGTERM), serve.Wait()); err != nil {
		t.Errorf("serve did not shut down cleanly: %v", err)
	}
	if left := user.run(t, `parley peek greetings -o json && parley peek 'greetings/$DeadLetterQueue' -o json`); left != "" {
		t.Errorf("the message was not completed: %s", left)
	}
}

// shell runs scripts in a folder, as a user.
type shell struct {
	dir string
	env []string
	uid uint32
}

func (s shell) command(ctx context.Context, script string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = s.dir, s.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: s.uid, Gid: s.uid}}
	return cmd
}

// run returns the script's standard output and fails the test if the script fails.
func (s shell) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := s.command(t.Context(), script, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", script, args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// publicTempDir is a temporary folder that other users can enter, unlike t.TempDir.
func publicTempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "parley-install-")
	if err := errors.Join(err, os.Chmod(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

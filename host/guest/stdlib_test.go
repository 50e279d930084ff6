//go:build long

package guest

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"parley/internal/runner/packed"
)

var (
	verdictLine = regexp.MustCompile(`(?m)^\s*--- (PASS|FAIL|SKIP): (\S+)`)
	lacksLinks  = regexp.MustCompile(`link.*Not implemented|symlinks unsupported|cannot make symlinks`)
)

// TestGoFileTests runs Go's own tests as a plugin, and on plain wazero with a copy of the same files on disk.
func TestGoFileTests(t *testing.T) {
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	files, _, err := packed.Collect(strings.TrimSpace(string(goroot)), []string{"src/os", "src/io", "src/path", "src/unicode"})
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range []string{"os", "io/fs", "path/filepath"} {
		t.Run(pkg, func(t *testing.T) {
			module := buildTests(t, pkg)
			env := map[string]string{"PWD": "/src/" + pkg}
			onWazero := plainWazero(t, module, files, env)
			module = withFiles(t, module, files...)
			load(t, module, Options{}) // keeps the compiled code
			counts := map[string]int{}
			for name := range strings.FieldsSeq(onWazero("-test.list=^Test")) { // one run each, so that a crash hides no other test
				args := []string{"-test.short", "-test.v", "-test.run=^" + name + "$"}
				p := load(t, module, Options{Args: args, Env: env, Limits: Limits{Output: 256 << 20, Memory: 1 << 30, Time: 5 * time.Minute}})
				compareVerdicts(t, wholeOutput(t, p), onWazero(args...), counts)
				_ = p.Close(t.Context())
			}
			t.Log(counts)
			if counts["both PASS"] == 0 {
				t.Error("no test passed")
			}
		})
	}
}

// wholeOutput runs a command. The result of Run would have only the last lines.
func wholeOutput(t *testing.T, p *Plugin) string {
	in, err := p.instantiate(t.Context(), invocation(plain("")), p.deadline(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer in.close()
	in.begin(t.Context(), 0, 0)
	defer in.end()
	_, _ = in.module.ExportedFunction("_start").Call(&in.call) // the verdict is in the output
	return in.stdout.text() + in.stderr.text()
}

// compareVerdicts compares each test that has no subtests, so that one that needs links excuses no other.
func compareVerdicts(t *testing.T, got, want string, counts map[string]int) {
	verdicts, logs, isParent := map[string]string{}, map[string]string{}, map[string]bool{}
	for _, line := range verdictLine.FindAllStringSubmatch(got, -1) {
		verdicts[line[2]] = line[1]
	}
	for _, block := range strings.Split("\n"+got, "\n=== ")[1:] {
		logs[strings.Fields(block)[1]] += block
	}
	wanted := verdictLine.FindAllStringSubmatch(want, -1)
	for _, line := range wanted {
		for parent := path.Dir(line[2]); parent != "."; parent = path.Dir(parent) {
			isParent[parent] = true
		}
	}
	for _, line := range wanted {
		verdict, name := line[1], line[2]
		ran := name
		for logs[ran] == "" && ran != "." { // a parent may have failed before this test
			ran = path.Dir(ran)
		}
		switch {
		case isParent[name]:
		case verdicts[name] == verdict:
			counts["both "+verdict]++
		case lacksLinks.MatchString(logs[ran]):
			counts["needs links"]++
		default:
			t.Errorf("%s: %q, but %s on plain wazero\n%.500s", name, verdicts[name], verdict, logs[ran])
		}
	}
}

func buildTests(t *testing.T, pkg string) []byte {
	file := filepath.Join(t.TempDir(), "test.wasm")
	build := exec.Command("go", "test", "-c", "-vet=off", "-trimpath", "-o", file, pkg)
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	module, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

// plainWazero returns a function that runs the module and returns its output.
func plainWazero(t *testing.T, module []byte, files []packed.Entry, env map[string]string) func(args ...string) string {
	root := t.TempDir()
	for _, e := range append([]packed.Entry{{Path: "tmp", IsFolder: true}}, files...) {
		var err error
		if e.IsFolder {
			err = os.Mkdir(filepath.Join(root, e.Path), 0o700)
		} else {
			err = os.WriteFile(filepath.Join(root, e.Path), e.Content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	r := wazero.NewRuntime(t.Context())
	t.Cleanup(func() { _ = r.Close(t.Context()) })
	wasi_snapshot_preview1.MustInstantiate(t.Context(), r)
	code, err := r.CompileModule(t.Context(), module)
	if err != nil {
		t.Fatal(err)
	}
	base := wazero.NewModuleConfig().WithName("").WithFSConfig(wazero.NewFSConfig().WithDirMount(root, "/")).
		WithSysWalltime().WithSysNanotime().WithSysNanosleep().WithRandSource(rand.Reader)
	for name, value := range env {
		base = base.WithEnv(name, value)
	}
	return func(args ...string) string {
		var output bytes.Buffer
		config := base.WithArgs(append([]string{programName}, args...)...).WithStdout(&output).WithStderr(&output)
		_, _ = r.InstantiateModule(t.Context(), code, config) // the verdict is in the output
		return output.String()
	}
}

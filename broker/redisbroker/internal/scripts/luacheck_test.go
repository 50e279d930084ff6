//go:build lint

package scripts

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	checkout      = "../../../.."
	scriptsFolder = "broker/redisbroker/internal/scripts/"
)

var (
	warningLine = regexp.MustCompile(`^(\w+)\.lua:(\d+):\d+: \(([EW]\d+)\) (.*)$`)
	lineMention = regexp.MustCompile(`on line (\d+)`)
)

// warning is a finding of luacheck, located in a source file.
type warning struct{ file, line, code, text string }

// meansUnused reports whether the warning is about a variable or a value that nothing reads.
func (w warning) meansUnused() bool {
	return strings.HasPrefix(w.code, "W2") || strings.HasPrefix(w.code, "W3")
}

// comesFromJoining reports whether a function merely reuses the name of a local that another file declares around it.
func (w warning) comesFromJoining() bool {
	return strings.HasPrefix(w.code, "W43") && !strings.Contains(w.text, " at "+w.file+":")
}

// TestLuacheck lints the scripts as Redis runs them, joined with their parts, so a name is defined only if the script includes its part.
// A part serves many scripts, so a name in it is unused only if none of them uses it. make lint runs this test.
func TestLuacheck(t *testing.T) {
	includedBy, linkers := map[string]int{}, map[string]*linker{}
	for _, name := range Names {
		linked, err := linkScript(name)
		if err != nil {
			t.Fatal(err)
		}
		linkers[name] = linked
		for _, segment := range linked.segments {
			if segment.skipped == 0 {
				includedBy[segment.file]++
			}
		}
	}
	for _, part := range PartNames {
		if includedBy[Files[part]] == 0 {
			t.Errorf("%s%s: no script includes this part", scriptsFolder, Files[part])
		}
	}

	exempt, err := os.ReadFile(checkout + "/.ci/lint-exempt")
	if err != nil {
		t.Fatal(err)
	}
	var findings []string
	for w, scripts := range luacheck(t, linkers) {
		if w.comesFromJoining() || w.meansUnused() && len(scripts) < includedBy[w.file] {
			continue
		}
		// Redis rejects undeclared globals when the line runs, so no file is exempt from those warnings.
		if !strings.HasPrefix(w.code, "W1") && strings.Contains(string(exempt), "\n"+scriptsFolder+w.file+"\n") {
			continue
		}
		findings = append(findings, fmt.Sprintf("%s%s:%s: (%s) %s, in %s", scriptsFolder, w.file, w.line, w.code, w.text, slices.Sorted(maps.Keys(scripts))))
	}
	if slices.Sort(findings); len(findings) > 0 {
		t.Errorf("luacheck:\n%s", strings.Join(findings, "\n"))
	}
}

// luacheckOutput returns what luacheck prints for a joined script. All scripts together take it two minutes, so the output is cached
// by everything that it depends on.
func luacheckOutput(name, source string) ([]byte, error) {
	const configFile = checkout + "/.luacheckrc"
	cmd := exec.Command("luacheck", "--config", configFile, "--formatter", "plain", "--codes", "--filename", name+".lua", "-")
	version, versionErr := exec.Command("luacheck", "--version").Output()
	config, configErr := os.ReadFile(configFile)
	cache, cacheErr := os.UserCacheDir()
	if err := errors.Join(versionErr, configErr, cacheErr); err != nil {
		return nil, err
	}
	key := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", cmd.Args, version, config, source))
	cached := filepath.Join(cache, "parley-luacheck", fmt.Sprintf("%x", key))
	if out, err := os.ReadFile(cached); err == nil {
		return out, nil
	}
	cmd.Stdin = strings.NewReader(source)
	out, err := cmd.CombinedOutput()
	const hasWarnings, hasErrors = 1, 2
	if code := cmd.ProcessState.ExitCode(); err != nil && code != hasWarnings && code != hasErrors {
		return nil, fmt.Errorf("%w\n%s", err, out)
	}
	partial := fmt.Sprint(cached, ".", os.Getpid())
	if err := errors.Join(os.MkdirAll(filepath.Dir(cached), 0o700), os.WriteFile(partial, out, 0o600)); err != nil {
		return nil, err
	}
	return out, os.Rename(partial, cached)
}

// luacheck checks the joined scripts, and returns for each warning the scripts that have it.
func luacheck(t *testing.T, linkers map[string]*linker) map[warning]map[string]bool {
	outputs, errs := make([][]byte, len(Names)), make([]error, len(Names))
	var checks sync.WaitGroup
	cores := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, name := range Names {
		cores <- struct{}{}
		checks.Go(func() {
			outputs[i], errs[i] = luacheckOutput(name, linkers[name].source())
			<-cores
		})
	}
	checks.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatalf("luacheck: %v", err)
	}
	warnings := map[warning]map[string]bool{}
	for line := range strings.Lines(string(slices.Concat(outputs...))) {
		found := warningLine.FindStringSubmatch(strings.TrimSpace(line))
		if found == nil {
			t.Fatalf("luacheck printed %q", line)
		}
		script, code := found[1], found[3]
		locate := func(joinedLine string) string {
			n, _ := strconv.Atoi(joinedLine) // the patterns match only digits
			return linkers[script].locate(n)
		}
		if code[0] == 'E' { // a syntax error hides all other findings, so no file is exempt from it
			t.Fatalf("syntax error in script %s, at %s: %s", script, locate(found[2]), found[4])
		}
		file, at, _ := strings.Cut(locate(found[2]), ":")
		text := lineMention.ReplaceAllStringFunc(found[4], func(mention string) string { return "at " + locate(strings.TrimPrefix(mention, "on line ")) })
		w := warning{file, at, code, text}
		if warnings[w] == nil {
			warnings[w] = map[string]bool{}
		}
		warnings[w][script] = true
	}
	return warnings
}

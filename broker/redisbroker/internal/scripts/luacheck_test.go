//go:build lint

package scripts

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
	dir := t.TempDir()
	includedBy := map[string]int{}
	for _, name := range Names {
		linked, err := linkScript(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".lua"), []byte(linked.source()), 0o600); err != nil {
			t.Fatal(err)
		}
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
	for w, scripts := range luacheck(t, dir) {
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

// luacheck checks the joined scripts in dir, and returns for each warning the scripts that have it.
func luacheck(t *testing.T, dir string) map[warning]map[string]bool {
	config, err := filepath.Abs(checkout + "/.luacheckrc")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "luacheck", "--config", config, "--formatter", "plain", "--codes", ".")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	const hasWarnings, hasErrors = 1, 2
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != hasWarnings && exit.ExitCode() != hasErrors) {
		t.Fatalf("luacheck: %v\n%s", err, out)
	}
	warnings := map[warning]map[string]bool{}
	for line := range strings.Lines(string(out)) {
		found := warningLine.FindStringSubmatch(strings.TrimSpace(line))
		if found == nil {
			t.Fatalf("luacheck printed %q", line)
		}
		script, code := found[1], found[3]
		locate := func(joinedLine string) string {
			n, _ := strconv.Atoi(joinedLine) // the patterns match only digits
			return Locate(script, n)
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

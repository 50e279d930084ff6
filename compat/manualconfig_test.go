//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	unknownKey = regexp.MustCompile(`unknown key "([^"]+)"`)
	configWord = regexp.MustCompile(`[a-z]+(?:_[a-z]+)+|"[^"]+"`)
)

// configBreakages plans each config file on an empty namespace. A fragment that lacks its queue fails with both builds, but only after its keys
// were read. The sample config stands for the reference of keys, which is generated from it, and the shop for the edits of the guide.
func configBreakages(t *testing.T, snippets []snippet) (broken []breakage) {
	old, now := pair(t, last)
	sample, err := old.command("sample-config").Output()
	check(t, err)
	files := []snippet{
		{"parley sample-config", "yaml", string(sample)},
		{"docs/guide", "yaml", string(readFile(t, filepath.Join(need(t, last.source), "plugins/examples/shop/parley.yaml")))},
	}
	for _, s := range snippets {
		switch s.language {
		case "yaml":
			files = append(files, s)
		case "sh":
			for _, saved := range savedYAML.FindAllStringSubmatch(s.text, -1) {
				files = append(files, snippet{s.page, "yaml", saved[1]})
			}
		}
	}
	accepted := 0
	for _, file := range files {
		path := filepath.Join(t.TempDir(), "parley.yaml")
		check(t, os.WriteFile(path, []byte(file.text), 0o600))
		was, is := old.objection(path), now.objection(path)
		if was == "" {
			accepted++
		}
		if key := unknownKey.FindStringSubmatch(is); key != nil && !strings.Contains(was, key[0]) {
			broken = append(broken, breakage{key[1], file.page, is})
		} else if was == "" && is != "" {
			broken = append(broken, breakage{strings.Trim(configWord.FindString(strings.ReplaceAll(is, path, "")), `"`), file.page, is})
		}
	}
	wantAtLeast(t, 25, accepted, "config files that the release accepts")
	return broken
}

var savedYAML = regexp.MustCompile(`(?ms)^cat > ?\S+\.yaml <<-?'?\w+'?\n(.*?)^[A-Z]+$`)

// objection returns why a build rejects a config file, or "".
func (c cli) objection(file string) string {
	if out, err := c.command("apply --dry-run -f", file).CombinedOutput(); err != nil {
		return strings.TrimSpace(string(out) + " " + err.Error())
	}
	return ""
}

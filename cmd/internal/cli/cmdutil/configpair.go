package cmdutil

import (
	"fmt"
	"regexp"
	"strings"

	"parley/cmd/internal/cli/term"
)

var furtherPair = regexp.MustCompile(`^[^=,]*, ?[\w.-]+=`)

// ConfigPair reads one --config KEY=VALUE. A value may hold commas, so one that looks like further pairs gets only a warning.
func ConfigPair(out *term.Console, pair string) (key, value string, err error) {
	key, value, hasValue := strings.Cut(pair, "=")
	if !hasValue || key == "" || key != strings.TrimSpace(key) {
		return "", "", Usagef("--config must be KEY=VALUE, without spaces around the key, got %q", pair)
	}
	if furtherPair.MatchString(value) {
		out.Warn(fmt.Sprintf("--config sets the one key %q to %.80q; to set several keys, repeat the flag", key, value))
	}
	return key, value, nil
}

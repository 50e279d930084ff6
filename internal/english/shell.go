package english

import "strings"

// ShellWord quotes a name for a suggested shell command, if it needs quotes.
func ShellWord(name string) string {
	if strings.ContainsAny(name, " $'\"\\*?[]{}()<>|&;#!~`") {
		return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
	}
	return name
}

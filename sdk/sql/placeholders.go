package sql

import (
	"strconv"
	"strings"
)

// numberPlaceholders turns ? into $1, $2 and so on, for libraries that do not know this driver. It changes only a statement that could
// not run otherwise: one with as many question marks as arguments, outside quotes and comments, and no $ there.
func numberPlaceholders(text string, args int) string {
	if args == 0 || !strings.Contains(text, "?") {
		return text
	}
	var numbered strings.Builder
	found := 0
	for rest := text; rest != ""; {
		length := tokenLength(rest)
		switch rest[0] {
		case '$':
			return text
		case '?':
			found++
			numbered.WriteString("$" + strconv.Itoa(found))
		default:
			numbered.WriteString(rest[:length])
		}
		rest = rest[length:]
	}
	if found != args {
		return text
	}
	return numbered.String()
}

var enclosures = [][2]string{{"'", "'"}, {`"`, `"`}, {"--", "\n"}, {"/*", "*/"}}

// tokenLength is the length of the quoted text or comment at the start of text, and otherwise 1.
func tokenLength(text string) int {
	for _, e := range enclosures {
		if inside, opens := strings.CutPrefix(text, e[0]); opens {
			_, after, _ := strings.Cut(inside, e[1])
			return len(text) - len(after)
		}
	}
	return 1
}

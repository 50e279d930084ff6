package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/joho/godotenv"

	"parley/host/config"
)

const (
	dotenvFile     = ".env"
	maxDotenvBytes = 1 << 20
)

// dotenv is a .env file behind the real environment.
type dotenv struct {
	process func(string) string
	values  map[string]string
}

// getenv leaves out the file's OTEL_ variables: they are the application's, and the exporters read only the real ones.
func (e dotenv) getenv(name string) string {
	if strings.HasPrefix(name, "OTEL_") {
		return e.process(name)
	}
	return cmp.Or(e.process(name), e.values[name])
}

// readDotenv skips what it cannot read, because other tools share the file and a plugin may need none of it. No warning quotes the file.
func readDotenv(path string, process func(string) string) (env dotenv, warnings []string) {
	env = dotenv{process, map[string]string{}}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() { // a Python virtual environment often has this name
		return env, nil
	}
	if err == nil && !info.Mode().IsRegular() {
		return env, []string{path + " is ignored, because it is not a regular file"}
	}
	text, err := config.ReadText(path, maxDotenvBytes)
	if err != nil {
		return env, []string{fmt.Sprintf("%s is ignored: %v", path, err)}
	}
	lines := lineBreak.Split(string(text), -1)
	for at := 0; at < len(lines); {
		used, err := env.assign(lines[at:])
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("%s:%d is ignored: %v", path, at+1, err))
		}
		if errors.Is(err, errDotenvUTF16) { // every later line has the same fault
			break
		}
		at += used
	}
	return env, warnings
}

var (
	lineBreak       = regexp.MustCompile(`\r\n?|\n`)
	assignmentStart = regexp.MustCompile(`^[\s\p{Zs}]*(?:export[ \t]+)?([\w.]+)[ \t]*(?:=|: )([\s\p{Zs}]*)(.?)`)
	trailingComment = regexp.MustCompile(`[\s\p{Zs}]+#.*`)
	escapeOrDollar  = regexp.MustCompile(`\\.|\$\{\w*\}?|\$\w+`)

	errDotenvUTF16 = errors.New("from here on the file is not UTF-8; save it as UTF-8")

	// godotenv drops each unknown $NAME and most backslashes, which would change a password. So it never sees these characters.
	mask   = strings.NewReplacer(`\\`, "\x01", `\"`, "\x02", `\`, "\x03", "$", "\x04")
	unmask = strings.NewReplacer("\x01", `\\`, "\x02", `\"`, "\x03", `\`, "\x04", "$")
)

// assign reads the comment or the assignment that lines start with, and returns how many lines that takes.
func (e dotenv) assign(lines []string) (used int, err error) {
	if strings.Contains(lines[0], "\x00") {
		return 1, errDotenvUTF16
	}
	if first := strings.TrimSpace(lines[0]); first == "" || first[0] == '#' {
		return 1, nil
	}
	start := assignmentStart.FindStringSubmatch(lines[0])
	if start == nil {
		return 1, errors.New("expected NAME=VALUE; put a value of several lines in quotes")
	}
	name, space, first := start[1], start[2], start[3]
	used = 1
	if first == `"` || first == "'" {
		used = quotedLines(lines, len(start[0]), first)
	}
	statement := name + "=" + strings.Join(lines[:used], "\n")[len(start[0])-len(first):]
	parsed, err := godotenv.Unmarshal(mask.Replace(statement) + "\n")
	value := unmask.Replace(parsed[name])
	switch {
	case strings.ContainsAny(statement, "\x00\x01\x02\x03\x04"+string(utf8.RuneError)):
		err = errors.New("the value is not UTF-8 text; save the file as UTF-8")
	case err != nil || len(parsed) != 1: // the library's error quotes the file
		used, err = 1, errors.New("a quote is not closed, or text follows it; put the value in the other kind of quotes")
	case strings.ContainsAny(first, "`“”„‘’"):
		err = errors.New(`the value starts with a backtick or a curly quote; put it in ' or " quotes`)
	case first == "'":
	case first == `"`:
		value, err = e.expand(value, map[string]string{`\$`: "$", `\n`: "\n", `\r`: "\r", `\t`: "\t", `\"`: `"`, `\\`: `\`})
	default:
		value = strings.TrimPrefix(trailingComment.ReplaceAllString(space+value, ""), space)
		value, err = e.expand(value, map[string]string{`\$`: "$"})
	}
	if e.values[name] = value; err != nil {
		delete(e.values, name) // an earlier line's value is not what was meant either
	}
	return used, err
}

// quotedLines counts the lines up to the closing quote, which is sought from offset in the first line. It returns 1 if there is none.
func quotedLines(lines []string, offset int, quote string) int {
	for i, line := range lines {
		if strings.Contains(mask.Replace(line[offset:]), quote) {
			return i + 1
		}
		offset = 0
	}
	return 1
}

// expand replaces escapes and ${NAME}. Any other $ is text, unless it could be a reference, on which tools disagree.
func (e dotenv) expand(value string, escapes map[string]string) (expanded string, err error) {
	expanded = escapeOrDollar.ReplaceAllStringFunc(value, func(use string) string {
		name := strings.Trim(use, "${}")
		_, isInFile := e.values[name]
		isSet, isBraced := isInFile || e.process(name) != "", strings.HasPrefix(use, "${")
		switch {
		case use[0] == '\\':
			return cmp.Or(escapes[use], use)
		case isBraced && isSet && strings.HasSuffix(use, "}"):
			return cmp.Or(e.process(name), e.values[name])
		case isBraced || isSet:
			err = errors.New("a $ is ambiguous; write ${NAME} for a variable that is already set, or put the value in single quotes")
		}
		return use
	})
	return expanded, err
}

package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"parley/internal/config"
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

// unreadDotenvs warns of the files beside path that Vite, Next.js and Rails read in development, so that users expect dev to.
func unreadDotenvs(path string) (warnings []string) {
	for _, name := range []string{".env.local", ".env.development", ".env.development.local"} {
		if other := filepath.Join(filepath.Dir(path), name); fileExists(other) {
			warnings = append(warnings, other+" is ignored: put its variables in "+dotenvFile)
		}
	}
	return warnings
}

// readDotenv skips what it cannot read, because other tools share the file and a plugin may need none of it. No warning quotes the file.
// Libraries drop an unknown $NAME or a backslash, which would change a password. The Node and Python projects have ports of this reader.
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
	rest := lineBreak.ReplaceAllString(string(text), "\n")
	for line := 1; rest != ""; {
		statement, err := env.assign(rest)
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("%s:%d is ignored: %v", path, line, err))
		}
		if strings.Contains(statement, "\x00") { // UTF-16, so every later line has the same fault
			break
		}
		line += strings.Count(statement, "\n") + 1
		rest = strings.TrimPrefix(rest[len(statement):], "\n")
	}
	return env, warnings
}

var (
	lineBreak       = regexp.MustCompile(`\r\n?`)
	assignmentStart = regexp.MustCompile(`^[\s\p{Zs}]*(?:export[ \t]+)?([\w.]+)[ \t]*(?:=|: )([\s\p{Zs}]*)`)
	quotedValue     = regexp.MustCompile(`^(?s:'([^']*)'|"((?:\\.|[^"\\])*)")[\t\f\p{Zs}]*(?:#.*)?(?m:$)`)
	trailingComment = regexp.MustCompile(`[\s\p{Zs}]#.*`)
	escapeOrDollar  = regexp.MustCompile(`\\.|\$\{\w*\}?|\$\w+`)
)

// assign reads the comment or the assignment that text starts with, and returns it without its last line break.
func (e dotenv) assign(text string) (statement string, err error) {
	statement, _, _ = strings.Cut(text, "\n")
	if strings.Contains(statement, "\x00") {
		return statement, errors.New("from here on the file is not UTF-8; save it as UTF-8")
	}
	if trimmed := strings.TrimSpace(statement); trimmed == "" || trimmed[0] == '#' {
		return statement, nil
	}
	start := assignmentStart.FindStringSubmatch(statement)
	if start == nil {
		return statement, errors.New("expected NAME=VALUE; put a value of several lines in quotes")
	}
	name, space, bare := start[1], start[2], statement[len(start[0]):]
	first, _ := utf8.DecodeRuneInString(bare)
	quoted := quotedValue.FindStringSubmatch(text[len(start[0]):])
	if quoted != nil {
		statement = start[0] + quoted[0]
	}
	var value string
	switch {
	case strings.ContainsAny(statement, "\x00"+string(utf8.RuneError)):
		err = errors.New("the value is not UTF-8 text; save the file as UTF-8")
	case quoted == nil && strings.ContainsRune(`'"`, first):
		err = errors.New("a quote is not closed, or text follows it; put the value in the other kind of quotes")
	case strings.ContainsRune("`“”„‘’", first):
		err = errors.New(`the value starts with a backtick or a curly quote; put it in ' or " quotes`)
	case first == '\'':
		value = quoted[1]
	case first == '"':
		value, err = e.expand(quoted[2], map[string]string{`\$`: "$", `\n`: "\n", `\r`: "\r", `\t`: "\t", `\"`: `"`, `\\`: `\`})
	default:
		value, err = e.expand(strings.TrimSpace(trailingComment.ReplaceAllString(space+bare, "")), map[string]string{`\$`: "$"})
	}
	if e.values[name] = value; err != nil {
		delete(e.values, name) // an earlier line's value is not what was meant either
	}
	return statement, err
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

package scripts

import (
	"regexp"
	"strings"
	"sync"
)

// LayoutFile is generated from package layout. No script includes it: the linker puts its strings in place of their names, because
// Redis would build the tables anew on every call.
const LayoutFile = "job/layout.lua"

// Layout has the strings of LayoutFile by table and name, so Layout()["FIELD"]["state"] is what FIELD.state stands for.
var Layout = sync.OnceValue(func() map[string]map[string]string {
	text, _ := ScriptFiles.ReadFile(LayoutFile) // it is embedded
	tables := map[string]map[string]string{}
	var table map[string]string
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "local "):
			table = map[string]string{}
			tables[words[1]] = table
		case strings.HasPrefix(line, "  "):
			table[words[0]] = strings.Trim(words[2], "',")
		}
	}
	return tables
})

// layoutNames has a pattern for each table, since a pattern with a fixed beginning is found many times faster.
var layoutNames = sync.OnceValue(func() (patterns []*regexp.Regexp) {
	for table := range Layout() {
		patterns = append(patterns, regexp.MustCompile(table+`\.\w+`))
	}
	return patterns
})

// These stand for the quotes of a substituted string until it has been joined with its neighbours.
const openQuote, closeQuote = "\x01", "\x02"

var joinLiterals = strings.NewReplacer(
	closeQuote+" .. "+openQuote, "", closeQuote+" .. '", "", "' .. "+openQuote, "", openQuote, "'", closeQuote, "'",
)

// withLiterals replaces the names of LayoutFile by their strings, and joins each with the strings that it is concatenated with.
// So '|' .. PROPERTY.job .. '=' costs a script no more than '|parley.job='.
func withLiterals(source string) string {
	for _, pattern := range layoutNames() {
		source = pattern.ReplaceAllStringFunc(source, func(reference string) string {
			table, name, _ := strings.Cut(reference, ".")
			if value, found := Layout()[table][name]; found {
				return openQuote + value + closeQuote
			}
			return reference // TestNoScriptTouchesAGlobal reports it
		})
	}
	return joinLiterals.Replace(source)
}

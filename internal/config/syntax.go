package config

import (
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Limits on the search for a syntax error's line: the largest file searched, and how often to look ahead for the end of
// a list or string.
const (
	maxSearched = 64 << 10
	maxFurther  = 5
)

// located converts an error of the YAML package to one with the offending line. The package names only the line where
// the broken list, mapping or quote began, or none.
func located(name string, data []byte, err error) error {
	line, text := 1, strings.TrimPrefix(err.Error(), "yaml: ")
	if rest, found := strings.CutPrefix(text, "line "); found {
		number, rest, _ := strings.Cut(rest, ": ")
		line, _ = strconv.Atoi(number)
		text = rest
	}
	if len(data) <= maxSearched {
		line = badLine(data)
	}
	for _, at := range []int{contentBefore(data, line), line} { // the parser takes such a key for a string, and may fail only in the next line
		if bytes.Contains(lineOf(data, at), []byte(":\u00a0")) {
			return refuse(name, at, "a non-breaking space (U+00A0) follows the colon; replace it with a plain space")
		}
	}
	anchor, unknown := strings.CutPrefix(text, "unknown anchor '")
	switch {
	case strings.Contains(text, "exceeded max depth"):
		return refuse(name, line, deep, MaxDepth)
	case strings.Contains(text, "cannot start any token") && indentedByTab(data, line):
		text = "tab character"
	case unknown:
		anchor = strings.TrimSuffix(anchor, "' referenced")
		return refuse(name, line, "the alias *%s is undefined: no &%[1]s comes before it", anchor)
	}
	for _, r := range remedies {
		if strings.Contains(text, r.said) {
			return refuse(name, line, "%s", r.remedy)
		}
	}
	return refuse(name, line, "invalid YAML: %s", text)
}

func indentedByTab(data []byte, line int) bool {
	return bytes.HasPrefix(bytes.TrimLeft(lineOf(data, line), " -"), []byte("\t"))
}

// contentBefore returns the number of the last line before line that is neither blank nor a comment, or 0.
func contentBefore(data []byte, line int) (last int) {
	number := 0
	for text := range bytes.Lines(data) {
		if number++; number >= line {
			break
		}
		if text = bytes.TrimSpace(text); len(text) > 0 && text[0] != '#' {
			last = number
		}
	}
	return last
}

// lineOf returns a line of data, counted from 1, or nil.
func lineOf(data []byte, line int) []byte {
	for text := range bytes.Lines(data) {
		if line--; line == 0 {
			return text
		}
	}
	return nil
}

// remedies replace the YAML package's messages for the most common mistakes with advice.
var remedies = []struct{ said, remedy string }{
	{"alphabetic or numeric character", "a string that begins with * or & must be in quotes, such as \"* * * * *\""},
	{"unknown escape character", "a backslash in double quotes starts an escape: use single quotes, or write \\\\ for a backslash and / for \\/"},
	{"tab character", "tabs are not allowed in indentation: indent with spaces"},
	{"cannot start any token", "a value that begins with %, @ or ` has to be in quotes, such as \"@daily\""},
	{"mapping values are not allowed", "extra colon, or the line is indented too far; quote a string that contains a colon and a space"},
	{"could not find expected ':'", "a key must be followed by a colon and a space"},
	{"did not find expected key", "the line is not indented like its siblings, or text follows a closing quote or bracket"},
	{"did not find expected '-'", "the line is not indented like its siblings"},
	{"unexpected end of stream", "the quote that begins here is never closed"},
	{"did not find expected ',' or", "the bracket opened here is never closed, or a comma is missing"},
}

// badLine finds the first line of a syntax error: the lines before it parse, and no longer prefix of data does. A flow list or quoted string
// does not parse until it ends, so a few more lines are tried after each candidate.
func badLine(data []byte) int {
	lines := bytes.SplitAfter(data, []byte("\n"))
	good, bad := 0, len(lines)
	for round := 0; ; round++ {
		for bad-good > 1 {
			if half := (good + bad) / 2; isDocument(lines[:half]) {
				good = half
			} else {
				bad = half
			}
		}
		further := 0
		for k := bad + 1; k <= min(bad+20, len(lines)); k++ {
			if isDocument(lines[:k]) {
				further = k
			}
		}
		if further == 0 || round == maxFurther {
			return bad
		}
		good, bad = further, len(lines)
	}
}

// isDocument reports whether the lines alone are YAML.
func isDocument(lines [][]byte) bool {
	read := yaml.NewDecoder(bytes.NewReader(bytes.Join(lines, nil)))
	for {
		var n yaml.Node
		if err := read.Decode(&n); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}

package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// DiffLine is a line of a unified diff.
type DiffLine struct {
	Op   string // "+", "-", " ", or "@" for skipped lines
	Text string
}

// HexLines writes 16 bytes per line, for a diff of binary data.
func HexLines(data []byte) string {
	var lines strings.Builder
	for ; len(data) > 0; data = data[min(len(data), 16):] {
		fmt.Fprintf(&lines, "% x\n", data[:min(len(data), 16)])
	}
	return lines.String()
}

// Diff returns the hunks of a unified diff, or nothing if the texts are equal.
func Diff(before, after string) []DiffLine {
	if before == after {
		return nil
	}
	if !strings.HasSuffix(before, "\n") || !strings.HasSuffix(after, "\n") {
		before, after = before+"\n", after+"\n"
	}
	const headerLines = 2
	var lines []DiffLine
	for _, line := range strings.Split(strings.TrimSuffix(udiff.Unified("before", "after", before, after), "\n"), "\n")[headerLines:] {
		line = cmp.Or(line, " ")
		lines = append(lines, DiffLine{line[:1], line[1:]})
	}
	return lines
}

package scripts

import (
	"fmt"
	"slices"
	"strings"
)

// opening lists the parts before which the linker opens a nested Lua function that holds the rest of the script. Creating a closure captures a name
// from outside the enclosing function in one step, but searches that function's own locals one by one.
// Lua allows each such function 60 names from outside, and 200 of its own.
var opening = []string{"base", "entry", "lock", "take", "fresh"}

// noneLazy is the text in lib/base.lua that the linker replaces with the index of which lazy part has which function.
const noneLazy = "lazy_parts, lazy_where = {}, ''"

const endOfLazyPart = "end -- of a lazy part"

// linker joins a script with its parts and records which file each line came from.
type linker struct {
	text     strings.Builder
	lines    int
	segments []segment
	included []string
	nested   int // functions opened by the parts in opening

	lazyParts int
	lazyNames []string
	lazyIndex strings.Builder
}

// segment says that the joined text continues with a file from line start on; skipped lines of that file came earlier.
type segment struct {
	start, skipped int
	file           string
}

func linkScript(name string) (*linker, error) {
	main, err := Text(name)
	if err != nil {
		return nil, err
	}
	l, err := link(Parts(main), Files[name], main)
	if err != nil {
		return nil, fmt.Errorf("script %s: %w", name, err)
	}
	return l, nil
}

func link(parts []string, file, main string) (*linker, error) {
	l := &linker{}
	if err := l.include(parts, true); err != nil {
		return nil, err
	}
	before, inner, after := CutInner(main)
	l.writeFile(file, 0, before)
	if err := l.include(inner, false); err != nil {
		return nil, err
	}
	l.writeFile(file, strings.Count(before, "\n"), after)
	return l, nil
}

// include adds each part once, after the parts that its own header names.
func (l *linker) include(parts []string, mayNest bool) error {
	for _, part := range parts {
		if slices.Contains(l.included, part) {
			continue
		}
		l.included = append(l.included, part)
		text, err := Text(part)
		if err == nil {
			err = l.include(Parts(text), mayNest)
		}
		if err != nil {
			return err
		}
		if IsLazy(text) {
			l.writeLazy(part, text)
			continue
		}
		if mayNest && slices.Contains(opening, part) {
			l.write("return (function()\n")
			l.nested++
		}
		l.writeFile(Files[part], 0, text)
	}
	return nil
}

func (l *linker) writeLazy(part, text string) {
	l.lazyParts++
	for _, name := range globalFunctions(text) {
		l.lazyNames = append(l.lazyNames, name)
		fmt.Fprintf(&l.lazyIndex, `\n%s:\%03d`, name, l.lazyParts)
	}
	l.write(fmt.Sprintf("lazy_parts[%d] = function()\n", l.lazyParts))
	l.writeFile(Files[part], 0, text)
	l.write(endOfLazyPart + "\n")
}

func (l *linker) writeFile(file string, skipped int, text string) {
	l.segments = append(l.segments, segment{start: l.lines + 1, skipped: skipped, file: file})
	l.write(text)
}

func (l *linker) write(text string) {
	l.text.WriteString(text)
	l.lines += strings.Count(text, "\n")
}

// source is the whole text, before prune. Its rewrites add no lines before the end, so the segments stay valid.
func (l *linker) source() string {
	index := strings.TrimSuffix(noneLazy, "'") + l.lazyIndex.String() + "'"
	return strings.Replace(inLazy(withLiterals(l.text.String()), l.lazyNames), noneLazy, index, 1) + strings.Repeat("\nend)()\n", l.nested)
}

// Locate returns the source file and line, such as "lazy/dead.lua:12", of a line of a joined script, or "" when there is none.
func Locate(name string, line int) string {
	l, err := linkScript(name)
	if err != nil {
		return ""
	}
	return l.locate(line)
}

func (l *linker) locate(line int) string {
	if line > l.lines {
		return ""
	}
	for _, s := range slices.Backward(l.segments) {
		if s.start <= line {
			return fmt.Sprintf("%s:%d", s.file, s.skipped+line-s.start+1)
		}
	}
	return ""
}

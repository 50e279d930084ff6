package pages

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// step is one thing to run: a whole sh block, or one command of a console block.
type step struct {
	line     int // in the page, from 1
	command  string
	shows    bool  // it stands in a console block
	from, to int   // the lines of output that the page shows, as a slice of them
	edit     *edit // in place of a command
}

// page is a Markdown file.
type page struct {
	path  string
	lines []string
	steps []step
}

// unmarked finds commands in blocks that nobody would run.
var unmarked = regexp.MustCompile(`^(\$ |    )?(parley|make|go|docker|redis-cli) \S`)

// programs is how a whole plugin on a page is tried.
var programs = map[string]string{
	"go":  "mkdir -p shown && cat > shown/main.go <<'END' && parley plugin build shown --out shown.wasm\n%s\nEND",
	"wat": "cat > shown.wat <<'END' && wat2wasm shown.wat && parley plugin inspect shown.wasm\n%s\nEND",
}

// savedAs matches the first line of a Go block that the reader saves for later commands.
var savedAs = regexp.MustCompile(`^// (\w+)/(\w+\.go)\n`)

func readPage(path string) (*page, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p := &page{path: path, lines: strings.Split(string(text), "\n")}
	for i := 0; i < len(p.lines); i++ {
		if p.lines[i] == "<!-- test" || outputOf.MatchString(p.lines[i]) {
			if i, err = p.hidden(i); err != nil {
				return nil, err
			}
			continue
		}
		kind, fence := strings.CutPrefix(p.lines[i], "```")
		if !fence {
			if strings.HasPrefix(p.lines[i], "    ") && unmarked.MatchString(p.lines[i]) {
				return nil, fmt.Errorf("%s:%d: a command outside of a block that is marked sh or console", path, i+1)
			}
			continue
		}
		end := i + 1
		for end < len(p.lines) && p.lines[end] != "```" {
			end++
		}
		if err := p.block(kind, i+1, end); err != nil {
			return nil, err
		}
		i = end
	}
	return p, nil
}

// outputOf matches a hidden command whose output is the text block after it.
var outputOf = regexp.MustCompile(`^<!-- output of: (.+) -->$`)

// hidden reads the steps of the HTML comment that starts at line i, and returns the last line that belongs to them.
func (p *page) hidden(i int) (int, error) {
	command := outputOf.FindStringSubmatch(p.lines[i])
	if command == nil {
		length := slices.Index(p.lines[i:], "-->")
		if length < 0 {
			return 0, fmt.Errorf("%s:%d: the comment has no line \"-->\"", p.path, i+1)
		}
		return i + length, p.session(i+1, i+length)
	}
	length := slices.Index(p.lines[i:], "```")
	if length < 0 || p.lines[i+1] != "```text" {
		return 0, fmt.Errorf("%s:%d: a block marked text must follow on the next line", p.path, i+1)
	}
	p.steps = append(p.steps, step{line: i + 1, command: command[1], shows: true, from: i + 2, to: i + length})
	return i + length, nil
}

// block reads the lines from from to before to, which stand in a block of that kind.
func (p *page) block(kind string, from, to int) error {
	if e := readEdit(kind, p.lines[from:to]); e != nil && editsTheShop(p.path) {
		p.steps = append(p.steps, step{line: from + 1, edit: e})
		return nil
	}
	switch kind {
	case "sh":
		p.steps = append(p.steps, step{line: from + 1, command: strings.Join(p.lines[from:to], "\n")})
	case "console":
		return p.session(from, to)
	case "go", "wat":
		text := strings.Join(p.lines[from:to], "\n")
		if file := savedAs.FindStringSubmatch(text); file != nil {
			p.steps = append(p.steps, step{line: from + 1, command: fmt.Sprintf("mkdir -p %s && cat > %[1]s/%s <<'END'\n%s\nEND", file[1], file[2], text)})
		} else if strings.HasPrefix(text, "package main") || strings.HasPrefix(text, "(module") {
			p.steps = append(p.steps, step{line: from + 1, command: fmt.Sprintf(programs[kind], text)})
		}
	case "", "text", "shell", "bash":
		for i, line := range p.lines[from:to] {
			if unmarked.MatchString(line) {
				return fmt.Errorf("%s:%d: a command in a block that is marked neither sh nor console", p.path, from+i+1)
			}
		}
	}
	return nil
}

func (p *page) session(from, to int) error {
	for i := from; i < to; {
		command, ok := strings.CutPrefix(p.lines[i], "$ ")
		if !ok {
			return fmt.Errorf("%s:%d: a console block begins with a command, behind \"$ \"", p.path, i+1)
		}
		s := step{line: i + 1, shows: true}
		for i++; i < to; i++ {
			more, ok := strings.CutPrefix(p.lines[i], "> ")
			if !ok {
				break
			}
			command += "\n" + more
		}
		s.command, s.from = command, i
		for i < to && !strings.HasPrefix(p.lines[i], "$ ") {
			i++
		}
		s.to = i
		p.steps = append(p.steps, s)
	}
	return nil
}

func (p *page) shown(s step) string { return strings.Join(p.lines[s.from:s.to], "\n") }

// replace writes what the steps really print into the page, the last first, so that the lines of the others stay where they are.
func (p *page) replace(real map[int]string) error {
	for i := len(p.steps) - 1; i >= 0; i-- {
		out, ok := real[i]
		if !ok {
			continue
		}
		var lines []string
		if out = strings.TrimRight(out, " \n"); out != "" {
			lines = strings.Split(out, "\n")
		}
		s := p.steps[i]
		p.lines = append(p.lines[:s.from:s.from], append(lines, p.lines[s.to:]...)...)
	}
	return os.WriteFile(p.path, []byte(strings.Join(p.lines, "\n")), 0o600)
}

//go:build compat

package compat

import (
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	invocation  = regexp.MustCompile(`(?m)(?:^|[\s(])parley ([a-z-].*)$`)
	shellWord   = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)
	flagName    = regexp.MustCompile(`(?:^|[\s\[(|/])(--[a-z][\w-]*|-[a-zA-Z]\b)`)
	commandPath = regexp.MustCompile(`^[a-z][a-z-]*(?: [a-z][a-z|-]*)*`)
	usageLine   = regexp.MustCompile(`(?m)^Usage:\n +(parley(?: [a-z][a-z-]*)*)`)
	flagError   = regexp.MustCompile(`--?[a-z][\w-]*`)
)

// commandUse is what the manual shows of one command.
type commandUse struct {
	page  string
	flags map[string]bool
	lines [][]string // the arguments of its examples
}

// commandBreakages has each command, flag and example parsed. With --help a command does nothing else.
func commandBreakages(t *testing.T, snippets []snippet) (broken []breakage) {
	old, now := parser{t, need(t, last.binary)}, parser{t, need(t, current.binary)}
	uses := commandUses(old, snippets)
	flagCount := 0
	for _, command := range slices.Sorted(maps.Keys(uses)) {
		use, path := uses[command], strings.Fields(command)[1:]
		if got := now.commandOf(path); got != command {
			broken = append(broken, breakage{command, use.page, "the command is gone"})
			continue
		}
		// Completion lists the accepted flags at once. A hidden one needs a try of its own.
		accepted := now.output(slices.Concat([]string{"__complete"}, path, []string{"-"}))
		for flag := range use.flags {
			flagCount++
			if !strings.Contains("\n"+accepted, "\n"+flag+"\t") && now.lacks(path, flag) && !old.lacks(path, flag) {
				broken = append(broken, breakage{flag, use.page, command + " has no " + flag})
			}
		}
		for _, args := range use.lines {
			if complaint := now.complaint(args); complaint != "" && old.complaint(args) == "" {
				broken = append(broken, breakage{flagError.FindString(strings.TrimPrefix(complaint, command)), use.page, strings.Join(args, " ") + ": " + complaint})
			}
		}
	}
	wantAtLeast(t, 90, len(uses), "commands")
	wantAtLeast(t, 400, flagCount, "flags")
	return broken
}

// commandUses finds the commands of the shell blocks and spans. The CLI reference leaves out the word parley, and lists flags in spans of their own.
func commandUses(old parser, snippets []snippet) map[string]*commandUse {
	uses, commands := map[string]*commandUse{}, map[string]string{}
	note := func(page, line string) (noted []*commandUse) {
		for _, words := range alternatives(commandPath.FindString(line)) {
			if _, isKnown := commands[words]; !isKnown {
				commands[words] = old.commandOf(strings.Fields(words))
			}
			command := commands[words]
			if uses[command] == nil {
				uses[command] = &commandUse{page: page, flags: map[string]bool{}}
			}
			noted = append(noted, uses[command])
		}
		noteFlags(noted, line)
		return noted
	}
	var row []*commandUse
	for _, s := range snippets {
		switch {
		case s.page == "docs/reference/cli.md" && strings.HasPrefix(s.text, "-"):
			noteFlags(row, s.text)
		case s.page == "docs/reference/cli.md":
			row = note(s.page, strings.TrimPrefix(s.text, "parley "))
		case s.language == "inline" || s.language == "sh" || s.language == "console":
			for _, found := range invocation.FindAllStringSubmatch(strings.NewReplacer("\\\n> ", " ", "\\\n", " ").Replace(s.text), -1) {
				args := arguments(found[1])
				use := note(s.page, strings.Join(args, " "))[0]
				if flagName.MatchString(found[1]) && !slices.ContainsFunc(use.lines, func(other []string) bool { return slices.Equal(other, args) }) {
					use.lines = append(use.lines, args)
				}
			}
		}
	}
	delete(uses, "")
	return uses
}

func noteFlags(uses []*commandUse, text string) {
	for _, use := range uses {
		for _, flag := range flagName.FindAllStringSubmatch(text, -1) {
			use.flags[flag[1]] = true
		}
	}
}

// alternatives expands "job bulk cancel|retry".
func alternatives(path string) (all []string) {
	split := strings.LastIndex(path, " ") + 1
	for word := range strings.SplitSeq(path[split:], "|") {
		all = append(all, path[:split]+word)
	}
	return all
}

// arguments splits a line as a shell does, up to the end of its first command.
func arguments(line string) (args []string) {
	for _, word := range shellWord.FindAllString(line, -1) {
		if word == "--" || strings.ContainsAny(word[:1], "|&;#<>") || strings.HasPrefix(word, "2>") {
			break
		}
		args = append(args, strings.NewReplacer(`'`, "", `"`, "").Replace(word))
	}
	return args
}

// parser asks a binary about command lines without running them.
type parser struct {
	t      *testing.T
	binary string
}

func (p parser) run(args []string) (string, error) {
	cmd := exec.CommandContext(p.t.Context(), p.binary, args...)
	cmd.Dir, cmd.Env = p.t.TempDir(), append(os.Environ(), "PARLEY_REDIS=no-server://")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (p parser) output(args []string) string {
	out, _ := p.run(args) // callers look for what a success prints
	return out
}

// help puts --help before the first flag, which could otherwise take it as its value.
func help(args []string) []string {
	at := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") })
	if at < 0 {
		at = len(args)
	}
	return slices.Insert(slices.Clone(args), at, "--help")
}

// commandOf returns the command that some words begin with, or "".
func (p parser) commandOf(words []string) string {
	if found := usageLine.FindStringSubmatch(p.output(help(words))); found != nil {
		return found[1]
	}
	return ""
}

func (p parser) complaint(args []string) string {
	if out, err := p.run(help(args)); err != nil {
		return strings.TrimSpace(out + " " + err.Error())
	}
	return ""
}

func (p parser) lacks(path []string, flag string) bool {
	return strings.Contains(p.complaint(append(slices.Clone(path), flag)), "unknown")
}

package scripts

import (
	"cmp"
	"embed"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

//go:embed *.lua */*.lua
var ScriptFiles embed.FS

// Names are the scripts, in order: one file, and one atomic transition, each. Each has one typed wrapper; nothing else calls them.
// PartNames are the files that scripts include. Files has the path of both by name, so a name is unique across the folders.
var Names, PartNames, Files = listFiles()

func listFiles() (scripts, parts []string, files map[string]string) {
	top, _ := fs.Glob(ScriptFiles, "*.lua") // Glob fails only for a malformed pattern
	nested, _ := fs.Glob(ScriptFiles, "*/*.lua")
	files = map[string]string{}
	for _, file := range append(top, nested...) {
		name := strings.TrimSuffix(path.Base(file), ".lua")
		files[name] = file
		if isScript := path.Dir(file) == "." || strings.HasPrefix(file, "job/job_"); isScript {
			scripts = append(scripts, name)
		} else if file != LayoutFile {
			parts = append(parts, name)
		}
	}
	slices.Sort(scripts)
	return scripts, parts, files
}

// Text returns the file of a script or a part as it is written.
func Text(name string) (string, error) {
	text, err := ScriptFiles.ReadFile(cmp.Or(Files[name], name+".lua"))
	return string(text), err
}

// IsLazy reports whether the header of a part asks for its functions to be created only when one of them is first called.
func IsLazy(text string) bool { return strings.HasPrefix(text, "-- link: lazy\n") }

// Source returns the joined text of one script, with its parts first.
func Source(name string) (string, error) {
	l, err := linkScript(name)
	if err != nil {
		return "", err
	}
	return prune(l.source()), nil
}

// JoinParts puts the named parts in front of main, in their order. Parts that main names in a "parts here" line are inserted at that line.
func JoinParts(parts []string, main string) (string, error) {
	l, err := link(parts, "main", main)
	if err != nil {
		return "", err
	}
	return l.source(), nil
}

// innerLine matches the line at which a script includes parts that only one of its functions needs, so that a turn that does not call
// that function never pays for them.
var innerLine = regexp.MustCompile(`(?m)^ *-- parts here: (.*)\n`)

// CutInner returns the parts that a script names inside of a function, and what stands before and behind that line.
func CutInner(main string) (before string, parts []string, after string) {
	at := innerLine.FindStringSubmatchIndex(main)
	if at == nil {
		return main, nil, ""
	}
	return main[:at[1]], strings.Fields(main[at[2]:at[3]]), main[at[1]:]
}

// Parts returns the parts that a script's header names.
func Parts(main string) []string {
	for line := range strings.Lines(main) {
		if parts, ok := strings.CutPrefix(line, "-- lib: "); ok {
			if parts == "none\n" {
				return nil
			}
			return strings.Fields(parts)
		}
	}
	return nil
}

// globalFunctions returns the functions that a lazy part has for others; those it has for itself are local.
func globalFunctions(text string) []string {
	var names []string
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "function "); ok {
			if name, _, _ := strings.Cut(rest, "("); !strings.Contains(name, ".") {
				names = append(names, name)
			}
		}
	}
	return names
}

// inLazy turns each call and definition of the named functions into one of a field of the table lazy (lib/base.lua). It is
// quick, since every command of the command line joins the scripts.
func inLazy(text string, names []string) string {
	lazy := make(map[string]bool, len(names))
	for _, n := range names {
		lazy[n] = true
	}
	var out strings.Builder
	out.Grow(len(text) + len(text)/16)
	copied, word := 0, 0 // text is copied up to copied; a word that ends here began at word
	for i := range len(text) {
		c := text[i]
		if isNameByte(c) {
			continue
		}
		if c == '(' && word < i && lazy[text[word:i]] {
			out.WriteString(text[copied:word])
			out.WriteString("lazy.")
			copied = word
		}
		word = i + 1
	}
	out.WriteString(text[copied:])
	return out.String()
}

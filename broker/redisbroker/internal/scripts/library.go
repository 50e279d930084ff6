package scripts

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Hot are the scripts that a busy client calls as Redis Functions. A function keeps the closures of its parts from call to call.
var Hot = []string{"append", "plain", "turn", "receive", "settle", "job_append", "job_checkpoint", "job_journal", "job_poll", "job_show", "job_signal"}

// madeOnce are the variables of the parts that hold only functions. Apart from these and the constants, whose names are in upper case,
// every variable gets its initial value again at the start of each call.
var madeOnce = []string{"call", "floor", "lazy_parts", "lazy", "rest_of", "check", "apply", "cancel_in_state", "further_fields"}

// The text around a library's source. Redis offers no string or math library while it loads a library, so the first call builds the closures.
// libraryStart has one line break, and LocateInLibrary relies on that.
const (
	libraryStart = "#!lua name=%s\n" +
		"local KEYS, ARGV, resets, main " +
		"local function each_call(reset) resets[#resets + 1] = reset reset() end " +
		"local function build() resets = {} "
	libraryEnd = `
end
redis.register_function{function_name = '%s', flags = {'allow-cross-slot-keys'}, callback = function(keys, args)
  KEYS, ARGV = keys, args
  main = main or build()
  for i = 1, #resets do resets[i]() end
  local reply = main()
  KEYS, ARGV = nil, nil
  return reply
end}
`
	startOfMain = "return function() "
)

// Library returns a script as a Redis Functions library with that name and one function.
func Library(script, library, function string) (string, error) {
	l, err := linkLibrary(script)
	if err != nil {
		return "", err
	}
	source := commentLine.ReplaceAllString(prune(l.source()), "") // a library counts towards maxmemory
	parts, main, _ := strings.Cut(source, "\n"+startOfMain)
	return fmt.Sprintf(libraryStart, library) + resetOnEachCall(parts) + "\n" + startOfMain + main + fmt.Sprintf(libraryEnd, function), nil
}

var commentLine = regexp.MustCompile(`(?m)^ *--.*$`)

// linkLibrary puts all parts first, also those that the script names inside a function, and makes the script itself a function.
// It does not nest the parts, which only makes creating their closures faster.
func linkLibrary(name string) (*linker, error) {
	main, err := Text(name)
	if err != nil {
		return nil, err
	}
	_, inner, _ := CutInner(main)
	l := &linker{}
	if err := l.include(slices.Concat(Parts(main), inner), false); err != nil {
		return nil, fmt.Errorf("script %s: %w", name, err)
	}
	l.write(startOfMain + "\n")
	l.writeFile(Files[name], 0, main)
	l.write("end -- of the script\n")
	return l, nil
}

// variable matches the declaration of a part's variables, without its comment. A table of several lines ends with an unindented brace.
var variable = regexp.MustCompile(`(?m)^local ([a-z]\w*)((?:, \w+)*)(?: = (\{\n(?: .*\n)*\}|.*?))?(?: -- .*)?$`)

// resetOnEachCall turns the declarations of variables into ones that each call repeats. Line numbers stay.
func resetOnEachCall(parts string) string {
	return variable.ReplaceAllStringFunc(parts, func(declaration string) string {
		found := variable.FindStringSubmatch(declaration)
		first, names, values := found[1], found[1]+found[2], cmp.Or(found[3], "nil")
		if slices.Contains(madeOnce, first) {
			return declaration
		}
		return fmt.Sprintf("local %[1]s each_call(function() %[1]s = %[2]s end)", names, values)
	})
}

// LocateInLibrary is Locate for a line of a script's library.
func LocateInLibrary(name string, line int) string {
	l, err := linkLibrary(name)
	if err != nil {
		return ""
	}
	return l.locate(line - 1)
}

package english

import (
	"fmt"
	"slices"
	"strings"
)

// Command returns an advised command line that can be pasted into a shell, whatever the names in it. In pattern, such as
// "job list %s --status failed", the arguments precede the flags, and each %s stands for one value.
func Command(pattern string, values ...any) string {
	words := append([]string{"parley"}, strings.Fields(pattern)...)
	firstFlag := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "-") })
	if firstFlag < 0 {
		firstFlag = len(words)
	}
	firstArgument, looksLikeFlag := slices.Index(words, "%s"), false
	for i, word := range words {
		if word != "%s" {
			continue
		}
		value := fmt.Sprint(values[0])
		words[i], values = ShellWord(value), values[1:]
		if strings.HasPrefix(value, "-") && i > firstFlag {
			words[i-1], words[i] = words[i-1]+"="+words[i], ""
		} else if strings.HasPrefix(value, "-") {
			looksLikeFlag = true
		}
	}
	if looksLikeFlag {
		words = slices.Concat(words[:firstArgument], words[firstFlag:], []string{"--"}, words[firstArgument:firstFlag])
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// ShellWord quotes a name for a suggested shell command, if it needs quotes.
func ShellWord(name string) string {
	if name == "" || strings.ContainsAny(name, " \t\n$'\"\\*?[]{}()<>|&;#!~`") {
		return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
	}
	return name
}

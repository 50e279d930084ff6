package term

import (
	"strings"

	"github.com/rivo/uniseg"
)

// wrapCell makes lines of at most width of a text, at its spaces, and cuts it after
// most lines (0: never). A word alone, such as a name, is cut in its middle
// instead, since the ends tell names apart, unless most is 1: that is a body,
// of which one sees how it begins.
func wrapCell(text string, width, most int) []string {
	if uniseg.StringWidth(text) <= width {
		return []string{text}
	}
	if most > 1 && !strings.Contains(text, " ") {
		tail := head(uniseg.ReverseString(text), (width-1)/2)
		return []string{head(text, width-1-uniseg.StringWidth(tail)) + ellipsis + uniseg.ReverseString(tail)}
	}
	var folded []string
	for text != "" {
		if most > 0 && len(folded) == most-1 && uniseg.StringWidth(text) > width {
			return append(folded, head(text, width-1)+ellipsis)
		}
		line := head(text, width)
		if at := strings.LastIndexByte(line, ' '); at > 0 && len(line) < len(text) && text[len(line)] != ' ' {
			line = line[:at]
		}
		if line == "" { // not even one character fits
			line = text
		}
		text = strings.TrimLeft(text[len(line):], " ")
		folded = append(folded, strings.TrimRight(line, " "))
	}
	return folded
}

// WrapWords wraps a text at its spaces only, so that whatever stands in it can be copied.
func WrapWords(text string, width int) []string {
	if uniseg.StringWidth(text) <= width {
		return []string{text}
	}
	var folded []string
	line, wide := "", 0
	for _, word := range strings.Split(text, " ") {
		w := uniseg.StringWidth(word)
		if line != "" && wide+1+w > width {
			folded, line, wide = append(folded, line), "", 0
		}
		if line != "" {
			line, wide = line+" ", wide+1
		}
		line, wide = line+word, wide+w
	}
	return append(folded, line)
}

// head is the longest beginning of text that is not wider.
func head(text string, width int) string {
	rest, state, taken := text, -1, 0
	for rest != "" {
		cluster, after, w, next := uniseg.FirstGraphemeClusterInString(rest, state)
		if w > width {
			break
		}
		width, taken = width-w, taken+len(cluster)
		rest, state = after, next
	}
	return text[:taken]
}

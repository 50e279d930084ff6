// Package english formats counts and lists for messages.
package english

import (
	"fmt"
	"strconv"
	"strings"
)

// Plural returns n with its noun, such as "1 queue" or "2 queues".
func Plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// FirstFew joins the first five names, and marks that there are more.
func FirstFew(names []string) string {
	const few = 5
	if len(names) > few {
		return strings.Join(names[:few], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// Numbers joins numbers with commas.
func Numbers(list []int64) string {
	text := make([]string, len(list))
	for i, n := range list {
		text[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(text, ", ")
}

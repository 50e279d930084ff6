package guest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxNamedHolders is how many plugins holders lists.
const maxNamedHolders = 3

// holders says who has the memory of the budget, the largest plugins first.
func (b *Budget) holders() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	held := map[string]int64{} // the versions of a plugin have one name
	for p := range b.plugins {
		if bytes := p.held(); bytes >= 1<<20 {
			held[p.opts.Name] += bytes
		}
	}
	names := slices.SortedFunc(maps.Keys(held), func(x, y string) int { return cmp.Or(cmp.Compare(held[y], held[x]), cmp.Compare(x, y)) })
	var text strings.Builder
	for _, name := range names[:min(len(names), maxNamedHolders)] {
		fmt.Fprintf(&text, "plugin %s holds %s, ", name, mebibytes(held[name]))
	}
	return fmt.Sprintf("of %s, %sthe host itself uses %s", mebibytes(b.limit), &text, mebibytes(b.overhead()))
}

// warnOfDefault asks for a limit when the first attempt has to wait for a budget that nobody chose.
func (b *Budget) warnOfDefault() {
	if b.IsDefault && b.Log != nil && !b.warnedOfDefault.Swap(true) {
		b.Log.Warn("attempts wait for memory, and the host has no limit but its share of the machine; set host.memory_budget or a container limit",
			"memory", b.holders())
	}
}

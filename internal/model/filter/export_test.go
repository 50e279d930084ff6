package filter

import "strings"

// String is the filter as SQL, with parentheses where they are needed. It is not always the text that was compiled, and may be longer; it means the
// same.
func (f *Filter) String() string { return f.root.String() }

// String formats the action as text that compiles to an equivalent action.
func (a *Action) String() string {
	var texts []string
	for _, s := range a.statements {
		if s.value == nil {
			texts = append(texts, "REMOVE "+s.property.String())
		} else {
			texts = append(texts, "SET "+s.property.String()+" = "+s.value.String())
		}
	}
	return strings.Join(texts, "; ")
}

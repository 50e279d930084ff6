// Package triage is the work of the cost table in Go.
package triage

// Strings walks a JSON text and makes a number of the strings in its two upper levels.
func Strings(b []byte) uint32 {
	hash, depth := uint32(2166136261), 0
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			i++
			start := i
			for i < len(b) && b[i] != '"' {
				if b[i] == '\\' {
					i++
				}
				i++
			}
			if depth <= 2 {
				for _, c := range b[start:i] {
					hash = (hash ^ uint32(c)) * 16777619
				}
			}
		}
	}
	return hash
}

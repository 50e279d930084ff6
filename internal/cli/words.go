package cli

import (
	"fmt"
	"time"
)

// orForever is a lifetime, of which 0 is none.
func orForever(d time.Duration) string {
	if d == 0 {
		return "for ever"
	}
	return d.String()
}

// keptFor is how long dead letters are kept, when there is an end to it.
func keptFor(d time.Duration) any {
	if d == 0 {
		return nil
	}
	return d.String()
}

// durableText is how many replicas a queue waits for.
func durableText(n int) string {
	switch n {
	case 0:
		return "off"
	case 1:
		return "1 replica confirms"
	}
	return fmt.Sprintf("%d replicas confirm", n)
}

// orNever is an instant of which there may be none.
func orNever(t time.Time) any {
	if t.IsZero() {
		return "never"
	}
	return t
}

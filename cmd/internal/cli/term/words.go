package term

import (
	"fmt"
	"time"
)

// OrForever is a lifetime, of which 0 is none.
func OrForever(d time.Duration) string {
	if d == 0 {
		return "for ever"
	}
	return d.String()
}

// KeptFor is how long dead letters are kept, when there is an end to it.
func KeptFor(d time.Duration) any {
	if d == 0 {
		return nil
	}
	return d.String()
}

// DurableText is how many replicas a queue waits for.
func DurableText(n int, skipReplicas bool) string {
	switch {
	case skipReplicas:
		return "off"
	case n == 0:
		return "auto"
	case n == 1:
		return "1 replica confirms"
	}
	return fmt.Sprintf("%d replicas confirm", n)
}

// OrNever is an instant of which there may be none.
func OrNever(t time.Time) any {
	if t.IsZero() {
		return "never"
	}
	return t
}

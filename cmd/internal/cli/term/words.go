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

// UnlessZero returns a value for a pair that is left out if t is not set.
func UnlessZero(t time.Time) any { return When(!t.IsZero(), t) }

// OrNever is an instant of which there may be none.
func OrNever(t time.Time) any {
	if t.IsZero() {
		return "never"
	}
	return t
}

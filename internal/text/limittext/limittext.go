// Package limittext words the remedy in the error of a plugin that has reached a limit.
package limittext

import (
	"fmt"
	"math/bits"
	"strings"
	"time"
)

// Raise returns the advice to set a limit to value. A customer whose plugin runs under a template reads it too.
func Raise(key string, value any) string {
	if d, isDuration := value.(time.Duration); isDuration {
		value = strings.Replace(d.String(), "m0s", "m", 1)
	}
	return fmt.Sprintf("set limits: {%s: %v} for the plugin in the config file, or ask the operator to", key, value)
}

// RaiseSize is Raise with the next power of two above bytes.
func RaiseSize[T int | int64](key string, bytes T) string {
	const largestUnit = 3
	power := max(bits.Len64(uint64(bytes)), 10)
	unit := min(power/10, largestUnit)
	return Raise(key, fmt.Sprintf("%d%ciB", 1<<(power-10*unit), " KMG"[unit]))
}

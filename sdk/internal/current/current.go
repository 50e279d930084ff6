// Package current finds the attempt that a goroutine belongs to, for libraries whose calls carry no unit.
package current

import (
	"parley/sdk"
	"parley/sdk/internal/attempt"
)

func init() { attempt.Begin = attempt.Own }

// Unit returns the unit of the running attempt that the calling goroutine descends from, or nil.
func Unit() *sdk.Unit {
	unit := attempt.Owner()
	if unit == nil {
		unit = attempt.Command
	}
	u, _ := unit.(*sdk.Unit)
	return u
}

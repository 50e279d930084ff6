package meter

import (
	"errors"
)

// Why a checkpoint stops a guest.
var (
	// ErrFuelExhausted: the guest used more units than its limit.
	ErrFuelExhausted = errors.New("fuel exhausted")
	// ErrDeadlineExceeded: the deadline of the call has passed. The embedder checks that.
	ErrDeadlineExceeded = errors.New("deadline exceeded")
)

// Meter tracks one instance's fuel. It grants units in slices and decides at each checkpoint whether the guest continues. The
// zero value is ready. Only the goroutine that calls the guest may use it.
type Meter struct{ limit, slice, given int64 }

// Begin starts metering one call and returns the value to set the counter to. The call may use limit units (0 means without
// limit); it visits the checkpoint at least every slice units, which must be positive. How many units are used until a given
// point does not depend on slice.
func (m *Meter) Begin(limit, slice int64) (counter int64) {
	m.limit, m.slice = limit, max(slice, 1)
	m.given = m.slice
	if limit > 0 {
		m.given = min(m.given, limit)
	}
	return m.given
}

// SetSlice changes the slice from the next checkpoint on.
func (m *Meter) SetSlice(slice int64) { m.slice = max(slice, 1) }

// Checkpoint is called with the counter when it has become negative. It returns the value, never negative, to set the counter to, or
// [ErrFuelExhausted]. In that case the counter must be left as it is.
func (m *Meter) Checkpoint(counter int64) (refilled int64, stop error) {
	if m.limit > 0 && m.Used(counter) > m.limit {
		return counter, ErrFuelExhausted
	}
	add := m.slice - min(counter, 0) // one large charge may take several slices at once
	if m.limit > 0 {
		add = min(add, m.limit-m.given)
	}
	m.given += add
	return counter + add, nil
}

// Used returns the units used since Begin, given the present counter. After a stop for fuel it is more than the limit by the
// last charge.
func (m *Meter) Used(counter int64) int64 { return m.given - counter }

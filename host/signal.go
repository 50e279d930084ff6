package host

import "parley/internal/system/sleep"

// signal wakes one goroutine. Several sends before it receives count as one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// send never blocks.
func (s signal) send() { sleep.Wake(s) }

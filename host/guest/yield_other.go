//go:build !unix

package guest

import "runtime"

// yield lets other goroutines run. Pipes cannot be polled here, so network reads may wait for the runtime's poll every 10 ms.
func yield() { runtime.Gosched() }

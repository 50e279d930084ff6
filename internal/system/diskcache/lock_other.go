//go:build !unix

package diskcache

import "os"

// Lock fails, so builds keep nothing.
func Lock(string) (held *os.File, isBusy bool) { return nil, false }

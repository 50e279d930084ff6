//go:build parley_files && !parley_command

package sdk

import (
	"os"

	"parley/sdk/internal/attempt"
)

// A timer or goroutine of an earlier attempt runs during a later one, which must not find its files. Package build sets this file's tag
// for a plugin that opens files, and patches package os.
func init() {
	patched, isPatched := any((*os.File)(nil)).(interface{ SetParleyBeforeChange(func()) })
	if !isPatched {
		return
	}
	attempt.Begin = attempt.Own
	patched.SetParleyBeforeChange(func() {
		if attempt.Owner() == nil {
			host{}.fail("\x00stray")
		}
	})
}

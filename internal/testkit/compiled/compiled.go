// Package compiled shares build results between test processes: the parley binary, Go plugins, and the native code of plugins.
package compiled

import (
	"os"
	"path/filepath"
)

// Dir is the cache folder, also for guest.Options.CacheDir. The race detector makes wazero's compiler ten times slower and the code is the
// same with and without it, so one run of the tests leaves it to the next. It is "", which is no cache, for a user without a cache folder.
func Dir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "parley-tests")
}

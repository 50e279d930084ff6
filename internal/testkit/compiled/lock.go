package compiled

import (
	"os"
	"path/filepath"
	"syscall"
)

// lock waits for an exclusive lock on the folder of a build's output, so that parallel tests do not all compile the same thing.
func lock(output string) (unlock func(), err error) {
	folder, err := os.Open(filepath.Dir(output))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX); err != nil {
		_ = folder.Close()
		return nil, err
	}
	return func() { _ = folder.Close() }, nil
}

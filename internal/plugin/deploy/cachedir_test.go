package deploy

import (
	"os"
	"testing"
)

// A container's user has a read-only home.
func TestAnUnusableDefaultCacheFolderIsNone(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", os.DevNull)
	if dir := CacheDir(""); dir != "" {
		t.Errorf("got %q", dir)
	}
}

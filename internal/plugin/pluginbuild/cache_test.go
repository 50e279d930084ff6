//go:build unix

package pluginbuild

import (
	"context"
	"testing"
)

func TestOneBuildAtATimeHoldsAPluginsCache(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	first, release := holdCache(t.Context(), "/plugin")
	impatient, cancel := context.WithTimeout(t.Context(), 2*lockPoll)
	defer cancel()
	if second, _ := holdCache(impatient, "/plugin"); first == "" || second != "" {
		t.Errorf("two builds got %q and %q", first, second)
	}
	release()
	again, release := holdCache(t.Context(), "/plugin")
	if release(); again != first {
		t.Errorf("the next build got %q, want %q", again, first)
	}
}

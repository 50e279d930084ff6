//go:build sdks && long && linux

package pluginbuild

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/host/guest"
)

// It mounts file systems, so it must run as root.
func TestAFullOrReadOnlyCacheGivesTheRightModule(t *testing.T) {
	script, rust := typeScriptProject(t), rustProject(t)
	script.last, rust.last = script.build(), rust.build()
	for situation, flags := range map[string]uintptr{"full": 0, "read-only": syscall.MS_RDONLY} {
		t.Run(situation, func(t *testing.T) {
			cache := t.TempDir()
			t.Setenv("XDG_CACHE_HOME", cache)
			if err := syscall.Mount("tmpfs", cache, "tmpfs", 0, "size=16k,mode=700"); err != nil {
				t.Fatal(err)
			}
			defer syscall.Unmount(cache, syscall.MNT_DETACH)
			for _, folder := range []string{script.cache(), rust.cache(), filepath.Join(cache, "parley-typescript")} {
				if err := os.MkdirAll(folder, 0o700); err != nil {
					t.Fatal(err)
				}
			}
			if err := syscall.Mount("", cache, "", syscall.MS_REMOUNT|flags, ""); err != nil {
				t.Fatal(err)
			}
			for _, p := range []*project{script, rust} {
				if code, err := Compile(t.Context(), p.dir()); err != nil || !bytes.Equal(code, p.last) {
					t.Errorf("%s: another module, or %v", Language(p.dir()), err)
				}
			}
			plugin, err := guest.Load(t.Context(), script.last, guest.Options{CacheDir: cache})
			if err != nil {
				t.Fatal(err)
			}
			_ = plugin.Close(t.Context())
		})
	}
}

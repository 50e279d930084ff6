package deploy

import (
	"sync/atomic"
	"testing"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// readsTheClock is a module whose _initialize calls now, so it does not start while it is confined.
const readsTheClock = "\x00asm\x01\x00\x00\x00\x01\x0c\x03\x60\x00\x01\x7f\x60\x00\x01\x7e\x60\x00\x00\x02\x11\x01\x09parley_v1\x03now\x00\x01" +
	"\x03\x03\x02\x00\x02\x05\x03\x01\x00\x01\x07\x28\x03\x06memory\x02\x00\x0dparley_handle\x00\x01\x0b_initialize\x00\x02" +
	"\x0a\x0c\x02\x04\x00\x41\x00\x0b\x05\x00\x10\x00\x1a\x0b"

func TestADeployedVersionThatFailsToStartIsRetried(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"deployment", "shadow"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := embedded(t)
			deploy(t, b, "a")
			var repaired atomic.Bool
			mgr := manage(t, b, b, func(o *guest.Options) { o.Confined = !repaired.Load() })
			digest, err := b.StoreModule(t.Context(), append([]byte(readsTheClock), append([]byte{0, byte(len(name) + 1), byte(len(name))}, name...)...))
			if err != nil {
				t.Fatal(err)
			}
			redistest.Eventually(t, "the deployment", func() bool {
				was, _ := b.Deployment(t.Context(), "a")
				to := was.Deploy(model.DeployedVersion{Digest: digest})
				if name == "shadow" {
					to = was.TryShadow(model.DeployedVersion{Digest: digest})
				}
				_, err := b.ChangeDeployment(t.Context(), was, to)
				return err == nil
			})
			redistest.Eventually(t, "the rejection", func() bool { return rejection(mgr, "a") != "" })
			repaired.Store(true)
			redistest.Eventually(t, "the version to start", func() bool { return rejection(mgr, "a") == "" })
			if runs := mgr.running()["a"] == digest; runs != (name == "deployment") {
				t.Errorf("it is the running version: %v", runs)
			}
		})
	}
}

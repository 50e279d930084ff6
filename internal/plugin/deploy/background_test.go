package deploy

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"parley/broker/redisbroker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// deployLarge deploys a module that is large only through a custom section as plugin "a", or begins a canary with it.
func deployLarge(t *testing.T, b *redisbroker.Broker, canary bool) (digest string) {
	t.Helper()
	code := slices.Concat(handlerModule("large"), binary.AppendUvarint([]byte{0}, largeModule), make([]byte, largeModule))
	digest, err := b.StoreModule(t.Context(), code)
	if err != nil {
		t.Fatal(err)
	}
	version := model.DeployedVersion{Digest: digest, Bytes: len(code)}
	redistest.Eventually(t, "the deployment", func() bool {
		was, _ := b.Deployment(t.Context(), "a")
		to := was.Deploy(version)
		if canary {
			to = was.Try(version, 0.5)
		}
		_, err := b.ChangeDeployment(t.Context(), was, to)
		return err == nil
	})
	return digest
}

func reportOf(mgr *Manager, queue string) model.MonitorReport {
	report := model.MonitorReport{Queue: queue}
	mgr.report(&report)
	return report
}

func TestALargeCompilationBlocksNoDeployment(t *testing.T) {
	t.Parallel()
	for _, situation := range []string{"deployed", "canary", "at start-up", "replaced"} {
		t.Run(situation, func(t *testing.T) {
			t.Parallel()
			var versions atomic.Int32 // of plugin a; the first is its source
			finished := make(chan struct{})
			finish := sync.OnceFunc(func() { close(finished) })
			defer finish()
			b, digest := embedded(t), ""
			if situation == "at start-up" {
				digest = deployLarge(t, b, false)
			}
			mgr := manage(t, b, b, func(o *guest.Options) {
				if o.Name == "a" && versions.Add(1) == 2 {
					<-finished
				}
			})
			if digest == "" {
				digest = deployLarge(t, b, situation == "canary")
			}
			redistest.Eventually(t, "the compilation", func() bool { return versions.Load() == 2 && reportOf(mgr, "a").Compiling })
			deploy(t, b, "b")
			redistest.Eventually(t, "the other plugin to switch", func() bool { return mgr.running()["b"] == Digest(handlerModule("b")) })
			if situation == "replaced" {
				deploy(t, b, "a")
				digest = Digest(handlerModule("a"))
				redistest.Eventually(t, "the newer version", func() bool { return mgr.running()["a"] == digest })
			}
			finish()
			redistest.Eventually(t, "the version to run", func() bool {
				report := reportOf(mgr, "a")
				return !report.Compiling && (mgr.running()["a"] == digest || report.OnTrial == digest)
			})
		})
	}
}

func TestAHostStartsWithoutAPluginThatExceedsACompileLimit(t *testing.T) {
	t.Parallel()
	b := embedded(t)
	mgr := manage(t, b, b, func(o *guest.Options) {
		if o.Name == "a" {
			o.CacheDir, o.CompileMemory = "", 1
		}
	})
	redistest.Eventually(t, "the fault", func() bool { return strings.Contains(reportOf(mgr, "a").Recess, "raise host.compile_memory") })
	redistest.Eventually(t, "only that plugin to be paused", func() bool {
		monitors := mgr.Monitors()
		return monitors[0].Paused && !monitors[1].Paused
	})
}

func TestASmallModuleThatTakesLongIsReportedAsCompiling(t *testing.T) {
	t.Parallel()
	var versions atomic.Int32 // of plugin a; the first is its source
	finished := make(chan struct{})
	finish := sync.OnceFunc(func() { close(finished) })
	defer finish()
	b := embedded(t)
	mgr := manage(t, b, b, func(o *guest.Options) {
		if o.Name == "a" && versions.Add(1) == 2 {
			<-finished
		}
	})
	deploy(t, b, "a")
	redistest.Eventually(t, "the report", func() bool { return reportOf(mgr, "a").Compiling })
	finish()
	redistest.Eventually(t, "its end", func() bool { return !reportOf(mgr, "a").Compiling && mgr.running()["a"] == Digest(handlerModule("a")) })
}

package server

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/testkit/redistest"
)

// release writes a config file whose module and max_delivery_count tell its revision.
func (x *reloadRig) release(name string, revision int) *reloadRig {
	x.write("m.wasm", module(fmt.Sprint(revision)))
	x.write("parley.yaml", fmt.Sprintf(`{name: %s, revision: %d, queues: [{name: q, max_delivery_count: %[2]d}],
  plugins: [{name: p, queue: q, source: m.wasm}]}`, name, revision))
	return x
}

func digestOf(revision int) string { return deploy.Digest([]byte(module(fmt.Sprint(revision)))) }

func (x *reloadRig) wantSettings(revision int) {
	x.t.Helper()
	redistest.Eventually(x.t, fmt.Sprint("the settings of revision ", revision), func() bool { return x.queue().MaxDelivery == revision })
}

func (x *reloadRig) awaitDeployment(source, running int) (d model.Deployment) {
	x.t.Helper()
	redistest.Eventually(x.t, fmt.Sprint("the source ", source, " and the module ", running), func() bool {
		d, _ = x.broker.Deployment(x.t.Context(), "p")
		return d.Source == digestOf(source) && d.Digest == digestOf(running) && x.monitor("p").Digest == d.Digest
	})
	return d
}

func (x *reloadRig) deployModule(was model.Deployment, revision int) {
	digest, err := x.broker.StoreModule(x.t.Context(), []byte(module(fmt.Sprint(revision))))
	x.must(err)
	_, err = x.broker.ChangeDeployment(x.t.Context(), was, was.Deploy(model.DeployedVersion{Digest: digest}))
	x.must(err)
}

func TestAReloadRollsBackAndARestartDoesNot(t *testing.T) {
	t.Parallel()
	const good, bad, byHand = 1, 2, 9
	x := newReloadRig(t).release("shop", good).start("", Options{})
	x.deployModule(model.Deployment{Plugin: "p"}, byHand)
	x.awaitDeployment(good, byHand)

	var stale *reloadRig
	for i, step := range []struct{ from, to int }{{good, bad}, {bad, good}, {good, bad}} {
		x.must(x.release("shop", step.to).Reload(t.Context()))
		x.wantSettings(step.to)
		if d := x.awaitDeployment(step.to, step.to); step.to == good && slices.Contains(d.WayBack(), digestOf(bad)) {
			t.Error("workflows would stay on the bad module")
		}
		stale = newReloadRig(t).release("shop", step.from).start("", Options{Redis: x.opt.Redis, Name: fmt.Sprint("stale", i)})
		stale.wantSettings(step.to)
		stale.awaitDeployment(step.to, step.to)
	}

	// A host that sees a change late does not undo what the operator has done meanwhile.
	x.deployModule(x.awaitDeployment(bad, bad), byHand)
	x.must(stale.release("shop", bad).Reload(t.Context()))
	stale.awaitDeployment(bad, byHand)
}

func TestAReloadRollsBackOnlyWhatItsHostHasSeen(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).release("shop", 5).start("", Options{})
	for name, from := range map[string]int{"shop": 4, "another-file": 5} {
		other := newReloadRig(t).release(name, from).start("", Options{Redis: x.opt.Redis, Name: name})
		x.must(other.release(name, 3).Reload(t.Context()))
		other.wantSettings(5)
	}
}

func TestRestoreSourcesDeploysOnlyEarlierOnes(t *testing.T) {
	t.Parallel()
	const good, bad, unseen, byHand = 1, 2, 3, 9
	x := newReloadRig(t).release("shop", good).start("", Options{})
	x.deployModule(model.Deployment{Plugin: "p"}, byHand)
	x.awaitDeployment(good, byHand)
	x.must(x.release("shop", bad).Reload(t.Context()))
	x.awaitDeployment(bad, bad)
	for _, step := range []struct {
		source           int
		dryRun           bool
		changes, running int
	}{{unseen, false, 0, bad}, {good, true, 1, bad}, {good, false, 1, good}, {good, false, 0, good}} {
		f, err := config.Load(x.release("shop", step.source).file)
		x.must(err)
		changes, err := deploy.RestoreSources(t.Context(), x.broker, x.opt.Registries, f, step.dryRun)
		if err != nil || len(changes) != step.changes {
			t.Errorf("%+v: got %v, %v", step, changes, err)
		}
		x.awaitDeployment(step.running, step.running)
	}
}

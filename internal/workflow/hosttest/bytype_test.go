package hosttest

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func (x *rig) startType(messageType, id, body string) {
	x.Helper()
	_, err := x.Send(x.ctx, "in", broker.Outgoing{Type: messageType, MessageID: id, Body: []byte(body)})
	x.check(err)
}

// checkByType is what all languages must do alike.
func checkByType(x *rig, handlers ...parley.Handler) {
	stop := x.host(handlers...)
	x.startType("a/waiter", "restarted", "2")
	x.await("restarted", `signal "go"`)
	x.startType("parent", "parent", "")
	x.await("parent", "completed: 7")
	for _, unknown := range []string{"DEFAULT", "constructor"} {
		x.startType(unknown, unknown, "")
		x.await(unknown, `UnknownMessageType: no handler for the message type "`+unknown+`"; add one, or send one of these types: a/waiter, echo, parent`)
	}
	stop()
	x.host(handlers...)
	finish(x, "restarted", `completed: "a/waiter A"`)

	_, err := x.SetSchedule(x.ctx, broker.RuntimeSchedule{Name: "s", Cron: "* * * * * *", Queue: "in", Type: "parent"}, nil)
	x.check(err)
	x.eventually("a scheduled parent and its child", func() bool { return x.jobs("in", broker.JobCompleted) >= 5 })
}

func TestNativeHandlersByType(t *testing.T) {
	checkByType(newRig(t), parley.ByType{
		"a/waiter": parley.Workflow(func(w *flow.Workflow, restarts int) (string, error) {
			if restarts > 0 {
				return "", w.Restart(restarts - 1)
			}
			return w.Type() + " A" + awaitSignal(w, "go"), nil
		}),
		"parent": parley.Workflow(func(w *flow.Workflow, _ any) (int, error) {
			return flow.Child[int](w, "echo", "in", flow.Message{Type: "echo", Input: 7}).Wait()
		}),
		"echo": parley.HandlerFunc(func(_ context.Context, m *parley.Message) error { return m.SetResult(m.Body) }),
	})
}

func TestGoHandlersByTypeArePinnedAndUpgraded(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), compiled.PluginFile(t, "../testdata/bytype"))
	checkByType(x)
	for _, id := range []string{"pinned", "upgraded"} {
		x.startType("a/waiter", id, "1")
		x.await(id, `signal "go"`)
	}
	next := store(x, bytes.Replace(compiled.Plugin(t, "../testdata/bytype"), []byte("workflow version A"), []byte("workflow version B"), 1))
	change(x, "switched versions", func(d model.Deployment) model.Deployment { return d.Deploy(next) })
	manager := admin.WithPrincipal(x.ctx, api.Principal{Role: api.RoleManage})
	var upgrade api.JobUpgrade
	x.eventually("the host to report its new version", func() bool {
		x.check(admin.New(x.client).UpgradeJobs(manager, api.UpgradeRequest{Queue: "in", ID: "upgraded"}, compiled.Dir(), func(u api.JobUpgrade) error {
			upgrade = u
			return nil
		}))
		return upgrade.To == next.Digest
	})
	x.equal("the upgrade's error", upgrade.Error, "")
	finish(x, "pinned", `completed: "a/waiter A"`)
	finish(x, "upgraded", `completed: "a/waiter B"`)
}

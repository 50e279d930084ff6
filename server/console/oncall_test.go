package console

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

func TestOperateRepairsOnlyWhatIsStuckAndDeletesNothing(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	shop, c := s.addShop("shop-"), s.admin.Client()
	b, foreign := s.login(api.RoleOperate, "shop-*"), s.login(api.RoleOperate, "bank-*")
	for _, path := range []string{"queue/status", "message/deadletter", "conversation/end", "schedule/pause", "schedule/run"} {
		foreign.post(path, shop.changes()[path]).want(http.StatusForbidden)
	}
	b.post("queue/status", url.Values{"name": {shop.orders}, "status": {"disabled"}}).want(http.StatusForbidden, "needs manage")
	b.post("message/deadletter", url.Values{"path": {shop.orders}, "seq": {"2"}}).want(http.StatusForbidden, "turned its queue OFF")
	healthy, _ := s.converse("a claim")
	s.login(api.RoleOperate).post("conversation/end", url.Values{"handle": {healthy}, "code": {"1"}, "description": {"x"}}).want(http.StatusForbidden, "parked or on a queue")

	b.post("conversation/end", shop.changes()["conversation/end"]).want(http.StatusOK, "shop-web receives error 1", "become dead letters")
	b.post("queue/status", shop.changes()["queue/status"]).want(http.StatusOK, "is ON")
	got, _ := c.Receive(s.ctx, api.ReceiveRequest{Path: shop.stock})
	dead, err := s.admin.DeadLetter(s.ctx, shop.stock, shop.poison)
	if len(got) > 0 || err != nil || string(dead.Bytes()) != "shop-" {
		t.Errorf("received %v, and the dead letter is %+v, %v", got, dead, err)
	}
	page := b.get(fmt.Sprint("message?path=", url.QueryEscape(broker.FormatDeadLetterPath(shop.stock)), "&seq=", shop.poison))
	page.want(http.StatusOK, "Its conversation has ended").lacks(">Resubmit</button>")

	b.post("schedule/pause", shop.changes()["schedule/pause"]).want(http.StatusOK, "is paused")
	b.post("schedule/run", shop.changes()["schedule/run"]).want(http.StatusOK, "to shop-orders")
	b.post("queue/status", url.Values{"name": {shop.orders}, "status": {"receive_disabled"}}).want(http.StatusOK, "is now receive disabled")
}

func TestOperateEndsAParkedConversationWhoseRepliesStillArrive(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	front, desk := broker.DefaultQueue("front", true), broker.DefaultQueue("desk", true)
	services := []broker.Service{{Name: "Front", Queue: "front"}, {Name: "Desk", Queue: "desk", Contracts: []string{broker.ContractDefault}}}
	store := inclient.Store(s.admin.Client())
	_, err := store.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{front, desk}, Services: services}, false)
	s.ok(err)
	near, err := store.Begin(s.ctx, broker.Dialog{From: "Front", To: "Desk"})
	s.ok(err)
	_, err = store.SendOn(s.ctx, near.Handle, broker.Outgoing{})
	s.ok(err)
	near, err = store.Endpoint(s.ctx, near.Handle)
	s.ok(err)
	s.ok(store.SetStatus(s.ctx, "front", broker.QueueDisabled))
	_, err = store.SendOn(s.ctx, near.FarHandle, broker.Outgoing{Body: []byte("in transmission")})
	s.ok(err)
	_, err = s.admin.DeadLetterMessage(s.ctx, api.DeadLetterMessageRequest{Path: "desk", SequenceNumber: 1})
	s.ok(err)

	b := s.login(api.RoleOperate)
	b.post("conversation/end", url.Values{"handle": {near.Handle}, "code": {"127"}, "description": {"x"}}).want(http.StatusForbidden, "only the side")
	b.get("conversation?handle="+near.FarHandle).want(http.StatusOK, "Parked behind", "End this side")
	b.post("conversation/end", url.Values{"handle": {near.FarHandle}, "code": {"127"}, "description": {"x"}}).want(http.StatusOK, "Front receives error 127")
	s.ok(store.SetStatus(s.ctx, "front", broker.QueueActive))
	redistest.Eventually(t, "the reply and the Error", func() bool {
		_, _ = store.Maintain(s.ctx)
		got, _ := store.Peek(s.ctx, "front", 0, 5)
		return len(got) == 2
	})
}

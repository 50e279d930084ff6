package console

import (
	"net/http"
	"net/url"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
)

func TestAStalePageLeavesALaterMessageWithItsNumberAlone(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	store, b := inclient.Store(s.admin.Client()), s.login(api.RoleManage)
	create := func(id string) {
		_, err := store.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("again", false)}}, false)
		s.ok(err)
		s.deadLetter("again", api.Outgoing{MessageID: id}, "Bad", "")
		_, err = store.Send(s.ctx, "again", broker.Outgoing{MessageID: id})
		s.ok(err)
	}
	create("old: 1,2")
	deadLetter := "?seq=1&path=" + url.QueryEscape(convert.DeadLetterPath("again"))
	takeOut := b.get("message?path=again&seq=2").form("message/deadletter")
	resubmit := b.get("message" + deadLetter).form("deadletters/resubmit")
	edit := b.get("message/edit" + deadLetter).editor()
	s.ok(store.DeletePlanned(s.ctx, broker.PurgePlan{Path: "again", Last: model.AnyNumber}, false))
	create("new")

	b.post("message/deadletter", takeOut).want(http.StatusNotFound, "another message")
	b.post("message/edit", edit).want(http.StatusNotFound, "another message")
	b.finish("deadletters/resubmit", resubmit).want(http.StatusOK)
	s.wantCounts("again", 1, 1)
}

package httpapi_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// meteredRig has a Redis server of its own. output returns how many bytes that has sent during a function.
func meteredRig(t *testing.T) (x *rig, output func(func()) int) {
	server := redistest.Borrow(t)
	x = openRig(t, server.URL(), "cost", httpapi.Options{})
	x.token = x.newToken("root", api.RoleManage)
	x.want(200, "POST /v1/apply", entities)
	rdb := server.Client(t)
	total := func() int {
		n, err := strconv.Atoi(regexp.MustCompile(`total_net_output_bytes:(\d+)`).FindStringSubmatch(rdb.Info(t.Context(), "stats").Val())[1])
		must(t, err)
		return n
	}
	return x, func(during func()) int {
		before := total()
		during()
		return total() - before
	}
}

// allPages returns one field of every item of a list, by how often it came.
func (x *rig) allPages(line, field string, between func()) map[string]int {
	x.t.Helper()
	seen := map[string]int{}
	for cursor := ""; cursor != "null"; between() {
		r := x.want(200, line+"&cursor="+cursor, "")
		for _, item := range regexp.MustCompile(`"`+field+`":"([^"]*)"`).FindAllStringSubmatch(r.text, -1) {
			seen[item[1]]++
		}
		cursor = r.get("next_cursor")
	}
	return seen
}

func TestAPageOfQueuesOrTopicsReadsOnlyThatPage(t *testing.T) {
	t.Parallel()
	x, output := meteredRig(t)
	var queues, topics []string
	for i := range 100 {
		queues, topics = append(queues, fmt.Sprintf("{name: q%d}", i)), append(topics, fmt.Sprintf("{name: t%d}", i))
	}
	x.want(200, "POST /v1/apply", fmt.Sprintf("{name: many, queues: [%s], topics: [%s]}", strings.Join(queues, ","), strings.Join(topics, ",")))
	for _, list := range []string{"queues", "topics"} {
		all := output(func() { x.want(200, "GET /v1/"+list+"?limit=1000", "") })
		if page := output(func() { x.want(200, "GET /v1/"+list+"?limit=2", "") }); page > all/5 {
			t.Errorf("two %s took %d bytes, and all %d", list, page, all)
		}
	}
	if seen := x.allPages("GET /v1/topics?limit=7", "topic", func() {}); len(seen) < len(topics) {
		t.Errorf("the pages have %d topics", len(seen))
	}
}

func TestAPageOfDialogsReadsLittle(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x, output := meteredRig(t)
	var handles []string
	begin := func(from string, n int) {
		for range n {
			e, err := x.client.BeginDialog(t.Context(), api.BeginDialogRequest{From: from, To: "//shop/Stock"})
			must(t, err)
			handles = append(handles, e.ConversationHandle)
		}
	}
	begin("//shop/Web", 600)
	begin("//bank/Ledger", 5)
	if n := output(func() { x.want(200, "GET /v1/dialogs?limit=1", "") }); n > 10<<10 {
		t.Errorf("one endpoint took %d bytes", n)
	}
	for _, limit := range []string{"7", "600", "1000"} {
		before := handles
		seen := x.allPages("GET /v1/dialogs?limit="+limit, "conversation_handle", func() { begin("//shop/Web", 1) })
		for _, handle := range before {
			if seen[handle] != 1 {
				t.Fatalf("limit %s: %s came %d times", limit, handle, seen[handle])
			}
		}
	}
	bank := x.as(x.newToken("bank", api.RoleRead, "bank*"))
	x.equal("in scope", fmt.Sprint(len(bank.allPages("GET /v1/dialogs?limit=2", "conversation_handle", func() {}))), "5")
	x.equal("in another state", x.want(200, "GET /v1/dialogs?state=ER", "").text, `{"items":[]}`+"\n")
	x.want(404, "GET /v1/dialogs?queue=none", "")
}

func (x *rig) sendMany(n int, message func(i int) api.Outgoing) {
	messages := make([]api.Outgoing, n)
	for i := range messages {
		messages[i] = message(i + 1)
	}
	_, err := inclient.Store(x.client).Send(x.t.Context(), "shop", messages...)
	must(x.t, err)
}

func TestListingSessionsReadsTheQueueOnce(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x, output := meteredRig(t)
	x.sendMany(1000, func(i int) api.Outgoing { return api.Outgoing{SessionID: fmt.Sprint("s", i)} })
	const list = "GET /v1/queues/shop/sessions?limit=100"
	var first *response
	once := output(func() { first = x.want(200, list, "") })
	if all := output(func() { x.equal("sessions", fmt.Sprint(len(x.allPages(list, "session_id", func() {}))), "1000") }); all > 2*once {
		t.Errorf("the first page took %d bytes, and ten took %d", once, all)
	}
	second := list + "&cursor=" + first.get("next_cursor")
	x.equal("on another host", x.otherHost(httpapi.Options{}).want(200, second, "").column("session_id"), x.want(200, second, "").column("session_id"))
}

func TestATraceSearchesTheEndsOfALongQueue(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x, output := meteredRig(t)
	x.sendMany(9000, func(i int) api.Outgoing {
		return api.Outgoing{MessageID: fmt.Sprint("m", i), Body: []byte(strings.Repeat("a", 200))}
	})
	ends := output(func() { x.rejects(404, "MessageNotFound", "only at both ends", "GET /v1/traces/m4500", "") })
	if whole := output(func() { x.rejects(404, "MessageNotFound", "commits quickly", "GET /v1/traces/none?queue=shop", "") }); ends > whole*2/3 {
		t.Errorf("a search took %d bytes, and the queue has %d", ends, whole)
	}
	for _, found := range []string{"m1", "m9000", "m4500?queue=shop", "m4500?queue=shop&sequence_number=4500"} {
		x.want(200, "GET /v1/traces/"+found, "")
	}
}

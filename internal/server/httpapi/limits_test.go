package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

// begin writes the start of a request to a connection of its own.
func (x *rig) begin(line, rest string) net.Conn {
	x.t.Helper()
	conn, err := net.Dial("tcp", x.listener.Addr().String())
	must(x.t, err)
	x.t.Cleanup(func() { _ = conn.Close() })
	_, err = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: test\r\nAuthorization: Bearer %s\r\n%s", line, x.token, rest)
	must(x.t, err)
	return conn
}

func (x *rig) wantStatusOn(conn net.Conn, want int) {
	x.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != want {
		x.t.Fatalf("got %+v, %v; want %d", resp, err, want)
	}
}

// beginSlowly starts a request whose two-byte body the host is now waiting for.
func (x *rig) beginSlowly(line string) net.Conn {
	x.t.Helper()
	conn := x.begin(line, "Content-Length: 2\r\nExpect: 100-continue\r\n\r\n")
	x.wantStatusOn(conn, 100)
	return conn
}

const sendToShop = "POST /v1/queues/shop/messages"

func TestOversizedRequestsAreRejectedUnread(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{Limits: httpapi.Limits{MaxBody: 100 << 10}})
	x.wantStatusOn(x.begin(sendToShop, "Content-Length: 1000000000\r\n\r\n"), 413)
	chunk := func(n int) string {
		return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", n, strings.Repeat("a", n))
	}
	x.wantStatusOn(x.begin(sendToShop, chunk(100<<10+1)), 413)
	x.wantStatusOn(x.begin(sendToShop, chunk(100<<10)), 201)
	x.want(201, sendToShop, strings.Repeat("a", 100<<10))
	x.wantStatusOn(x.begin(sendToShop, "Parley-Subject: "+strings.Repeat("a", 110<<10)+"\r\n\r\n"), 431)
	x.equal("lengths", fmt.Sprint(len(x.bodies("shop"))), fmt.Sprint(2*100<<10+1))
}

func TestASlowBodyTimesOutAndALongPollDoesNot(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{}).otherHost(httpapi.Options{Limits: httpapi.Limits{BodyTimeout: 300 * time.Millisecond}})
	poll := x.begin("POST /v1/queues/shop/receive?wait=1s", "Content-Length: 2\r\n\r\n{}")
	x.wantStatusOn(x.begin(sendToShop, "Content-Length: 10\r\n\r\nhalf"), 408)
	x.wantStatusOn(x.as("none").begin(sendToShop, "Content-Length: 10\r\n\r\nhalf"), 401)
	x.wantStatusOn(poll, 200)
	x.equal("stored", x.bodies("shop"), "")
}

func TestConcurrencyLimitsAreSeparate(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{}).otherHost(httpapi.Options{Limits: httpapi.Limits{MaxRequests: 1, MaxStreams: 1}})
	overloaded := func(line string) {
		t.Helper()
		x.equal("Retry-After", x.rejects(503, "Overloaded", "retry", line, "").Header.Get("Retry-After"), "1")
	}
	x.beginSlowly("POST /hooks/any")
	overloaded("POST /hooks/any")
	x.stream("").next()
	overloaded("POST /v1/queues/shop/receive")
	slow := x.beginSlowly(sendToShop)
	overloaded(sendToShop)
	_, err := io.WriteString(slow, "ok")
	must(t, err)
	x.wantStatusOn(slow, 201)
	x.want(201, sendToShop, "")
}

func TestAScopedTokenLeavesAQuarterOfEachLimit(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{}).otherHost(httpapi.Options{Limits: httpapi.Limits{MaxRequests: 4, MaxStreams: 4}})
	greedy, other := x.as(x.newToken("greedy", api.RoleManage, "shop")), x.as(x.newToken("other", api.RoleManage, "shop"))
	for _, line := range []string{sendToShop, "POST /v1/queues/shop/receive"} {
		var slow net.Conn
		for range 3 {
			slow = greedy.beginSlowly(line)
		}
		greedy.rejects(503, "Overloaded", "token", line, "")
		other.beginSlowly(line)
		x.rejects(503, "Overloaded", "4 such requests", line, "")
		must(t, slow.Close())
		redistest.Eventually(t, "the token has room again", func() bool { return greedy.do(line, "").StatusCode < 300 })
	}
}

func TestShutdownDrainsRequests(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	events := x.stream("?type=purged")
	events.next()
	poll := x.begin("POST /v1/queues/bank/receive?wait=5m", "\r\n")
	x.awaitPoll("bank")
	slow := x.beginSlowly(sendToShop)
	ended := make(chan error)
	go func() { ended <- x.listener.Shutdown(t.Context()) }()
	x.wantStatusOn(poll, 200)
	if _, e := events.next(); e != nil {
		t.Errorf("the stream went on with %s", e.text)
	}
	_, err := io.WriteString(slow, "ok")
	must(t, err)
	x.wantStatusOn(slow, 201)
	must(t, <-ended)
}

// goneClient is a connection on which writing fails.
type goneClient struct{ http.ResponseWriter }

func (goneClient) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestADisconnectedReceiverLosesNoMessage(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	poll := x.begin("POST /v1/queues/shop/receive?wait=5m", "\r\n")
	x.awaitPoll("shop")
	must(t, poll.Close())
	x.want(201, sendToShop, "a")
	// If the host had not seen the disconnect yet, the message was written to a dead connection, and comes back with its lock.
	x.equal("after a disconnect", x.bodies("shop"), "a")

	x.want(201, "POST /v1/queues/bank/messages", "b")
	h, err := httpapi.New(httpapi.Options{Admin: x.admin})
	must(t, err)
	req := httptest.NewRequest("POST", "/v1/queues/bank/receive", nil)
	req.Header.Set("Authorization", "Bearer "+x.token)
	h.ServeHTTP(goneClient{httptest.NewRecorder()}, req)
	x.equal("deliveries after a failed write", x.want(200, "POST /v1/queues/bank/receive", "").column("delivery_count"), "1")
}

func TestAnOutageIsA503ThatNamesNoServer(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	x := openRig(t, server.URL(), "outage", httpapi.Options{})
	must(t, x.admin.CreateQueue(context.Background(), "shop"))
	x.token = x.newToken("shop", api.RoleSend, "shop")
	server.Kill(t)
	for _, token := range []string{x.token, "parley_guessed"} {
		if r := x.as(token).rejects(503, "BrokerUnreachable", "retry", sendToShop, "a"); strings.Contains(r.text, "redis://") || r.Header.Get("Retry-After") == "" {
			t.Errorf("got %v %s", r.Header, r.text)
		}
	}
}

func TestAnEventSourceIsToldToReconnectInAnOutage(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	x := openRig(t, server.URL(), "outage", httpapi.Options{})
	x.token = x.newToken("reader", api.RoleRead)
	const stream, accept = "GET /v1/events/stream", "Accept: text/event-stream"
	x.as("parley_guessed").want(401, stream, "", accept)
	h, err := httpapi.New(httpapi.Options{Admin: x.admin})
	must(t, err)
	server.Kill(t)
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/events/stream", nil)
	r.Header = http.Header{"Authorization": {"Bearer " + x.token}, "Accept": {"text/event-stream"}}
	h.ServeHTTP(w, r)
	x.equal("stream", fmt.Sprint(w.Code, w.Body, w.Header().Get("Cache-Control")), "200 retry: 1000\n: BrokerUnreachable\n\nno-store, no-transform")
	x.want(503, stream, "")
}

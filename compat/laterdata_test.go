//go:build compat

package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"
)

func fairQueues(w cli) func(cli) {
	w.apply("queues: [{name: fair, fairness: {key: tenant}}, {name: limited, rate_limit: {rate: 1/d, burst: 2}}]")
	w.run("send fair --body a --prop tenant=a --count 3")
	w.run("send fair --body b --prop tenant=b")
	w.run("send limited --body x --count 3")
	w.run("receive limited")
	return func(r cli) {
		r.want("receive fair --max 9", "body", "a b a a")
		r.want("receive limited --max 9", "body", "x")
		r.want("queue show limited", "counts.ready", "1")
	}
}

func compression(w cli) func(cli) {
	body := strings.Repeat("an-order-line,", 1000)
	w.apply("queues: [{name: packed, compression: zstd}]")
	w.run("send packed --count 2 --body", body)
	w.run("receive packed --settle dead-letter")
	return func(r cli) {
		r.run("deadletter resubmit packed 1")
		r.want("queue show packed", "bytes", "28000")
		r.want("receive packed --max 9", "body", body+" "+body)
	}
}

// serveAPI starts a host with the HTTP API. call makes a request, and returns the status and the body.
func (c cli) serveAPI() (call func(method, path, body string, headers ...string) (int, []byte), stop func()) {
	address := freeAddress(c.t)
	stop = c.serve(fmt.Sprintf("host: {api: {listen: %q}}\nqueues: [{name: web}]", address))
	return func(method, path, body string, headers ...string) (int, []byte) {
		request, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+address+path, strings.NewReader(body))
		check(c.t, err)
		for i := 0; i < len(headers); i += 2 {
			request.Header.Set(headers[i], headers[i+1])
		}
		response, err := http.DefaultClient.Do(request)
		check(c.t, err)
		defer func() { _ = response.Body.Close() }()
		answer, err := io.ReadAll(response.Body)
		check(c.t, err)
		return response.StatusCode, answer
	}, stop
}

func tokensAndKeys(w cli) func(cli) {
	token := "Bearer " + w.run("token create shop --role send --entity web").get("token")
	send := func(c cli) string {
		call, stop := c.serveAPI()
		defer stop()
		if status, body := call("POST", "/v1/queues/q/messages", "x", "Authorization", token); status != http.StatusForbidden {
			c.t.Errorf("%s: outside the token's scope: %d %s", c.build.name, status, body)
		}
		status, body := call("POST", "/v1/queues/web/messages", "x", "Authorization", token, "Idempotency-Key", "order-1", "Parley-Property-Tenant", "a", "Parley-TTL", "1h")
		if status/100 != 2 {
			c.t.Fatalf("%s: %d %s", c.build.name, status, body)
		}
		return parseRows(c.t, body).get("message_id")
	}
	id := send(w)
	return func(r cli) {
		if again := send(r); again != id {
			r.t.Errorf("the repeated send got the id %s, want %s", again, id)
		}
		r.want("receive web --max 9", "message_id", id)
	}
}

func scheduleOverlap(w cli) func(cli) {
	w.run("schedule set own --cron @yearly --queue q --overlap skip")
	w.run("schedule run own")
	return func(r cli) {
		r.wantFailure("unfinished", "schedule run own")
		r.run("receive q")
		r.run("schedule run own")
	}
}

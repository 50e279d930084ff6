package httpapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/model/convert"
	"parley/internal/server/httpapi"
	"parley/server/console"
)

// consoleUser is a session of the console, without a browser.
type consoleUser struct {
	handler http.Handler
	cookies []*http.Cookie
	csrf    string
}

func (x *rig) logIn(handler http.Handler) *consoleUser {
	x.t.Helper()
	u := &consoleUser{handler: handler}
	u.cookies = u.do("POST /login?token=" + x.token).Cookies()
	page, err := io.ReadAll(u.do("GET /schedules").Body)
	must(x.t, err)
	csrf := regexp.MustCompile(`name="csrf" value="(\w+)"`).FindSubmatch(page)
	if csrf == nil {
		x.t.Fatalf("the login failed: %s", page)
	}
	u.csrf = string(csrf[1])
	return u
}

// do sends "METHOD /path?parameters". A POST sends the parameters as its form.
func (u *consoleUser) do(line string) *http.Response {
	method, target, _ := strings.Cut(line, " ")
	var form string
	if method == http.MethodPost {
		target, form, _ = strings.Cut(target, "?")
		form += "&csrf=" + u.csrf
	}
	req := httptest.NewRequest(method, target, strings.NewReader(form))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, c := range u.cookies {
		req.AddCookie(c)
	}
	w := httptest.NewRecorder()
	u.handler.ServeHTTP(w, req)
	return w.Result()
}

func TestTheAPIAndTheConsoleEnforceTheSameScopes(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: more, schedules: [{name: leaking, cron: "0 2 * * *", queue: shop-relay}]}`)
	for _, queue := range []string{"shop", "shop", "shop-dead", "bank"} {
		x.want(201, "POST /v1/queues/"+queue+"/messages", "a")
	}
	begin := func(from, to string) string {
		return x.want(201, "POST /v1/dialogs", `{"from":"`+from+`","to":"`+to+`"}`).get("conversation_handle")
	}
	inside, across, outside := begin("//shop/Web", "//shop/Stock"), begin("//shop/Web", "//bank/Ledger"), begin("//bank/Ledger", "//shop/Stock")
	unknown := outside[:len(outside)-12] + "000000000000"
	handler, err := console.New(console.Options{Admin: x.admin})
	must(t, err)
	t.Cleanup(handler.Close)
	shop := x.as(x.newToken("shop", api.RoleManage, "shop*"))
	user := shop.logIn(handler)

	dead := func(queue string) string { return url.QueryEscape(convert.DeadLetterPath(queue)) }
	const job, ending = "&id=abcdefghijklmnopqrstuvwxyz&count=1", `{"error_code":1,"description":"d"}`
	for _, c := range []struct {
		allowed            bool
		api, body, console string
	}{
		{true, "POST /v1/schedules/nightly/resume", "", "POST /schedule/pause?name=nightly&paused=false"},
		{true, "POST /v1/schedules/leaking/pause", "", "POST /schedule/pause?name=leaking&paused=true"},
		{false, "POST /v1/schedules/leaking/resume", "", "POST /schedule/pause?name=leaking&paused=false"},
		{false, "POST /v1/schedules/interest/pause", "", "POST /schedule/pause?name=interest&paused=true"},
		{false, "POST /v1/schedules/none/pause", "", "POST /schedule/pause?name=none&paused=true"},
		{true, "POST /v1/schedules/nightly/run", "", "POST /schedule/run?name=nightly"},
		{false, "POST /v1/schedules/leaking/run", "", "POST /schedule/run?name=leaking"},
		{true, "POST /v1/queues/shop-inside/messages", "", "POST /queue/send?name=shop-inside"},
		{false, "POST /v1/queues/shop-outside/messages", "", "POST /queue/send?name=shop-outside"},
		{false, "POST /v1/topics/shop-leak/messages", "", "POST /queue/send?name=shop-leak"},
		{true, "PUT /v1/queues/shop/status", `{"status":"active"}`, "POST /queue/status?name=shop&status=active"},
		{false, "PUT /v1/queues/bank/status", `{"status":"active"}`, "POST /queue/status?name=bank&status=active"},
		{false, "GET /v1/queues/bank/messages/1", "", "GET /message?path=bank&seq=1"},
		{true, "POST /v1/queues/shop/messages/1/edit", `{"body":"b"}`, "POST /message/edit?path=shop&seq=2&body=b"},
		{false, "POST /v1/queues/shop-dead/messages/1/edit", `{"body":"b"}`, "POST /message/edit?path=shop-dead&seq=1&body=b"},
		{true, "POST /v1/queues/shop/messages/2/dead-letter", "", "POST /message/deadletter?path=shop&seq=3"},
		{false, "POST /v1/queues/shop-dead/messages/1/dead-letter", "", "POST /message/deadletter?path=shop-dead&seq=1"},
		{true, "POST /v1/queues/shop/deadletters/2/resubmit", "", "POST /deadletters/resubmit?item=3:" + dead("shop") + job},
		{false, "POST /v1/queues/shop-relay/deadletters/1/resubmit", "", "POST /deadletters/resubmit?item=1:" + dead("shop-relay") + job},
		{false, "POST /v1/queues/shop-relay/resubmit-jobs/j/resume", "", "POST /job/resume?job=j&path=" + dead("shop-relay") + job},
		{false, "DELETE /v1/queues/bank/deadletters/1", "", "POST /deadletters/purge?confirm=purge+1&item=1:" + dead("bank") + job},
		{true, "GET /v1/dialogs/" + across, "", "GET /conversation?handle=" + across},
		{false, "GET /v1/dialogs/" + outside, "", "GET /conversation?handle=" + outside},
		{false, "GET /v1/dialogs/" + unknown, "", "GET /conversation?handle=" + unknown},
		{true, "POST /v1/dialogs/" + inside + "/end", ending, "POST /conversation/end?code=1&description=d&handle=" + begin("//shop/Web", "//shop/Stock")},
		{false, "POST /v1/dialogs/" + across + "/end", ending, "POST /conversation/end?code=1&description=d&handle=" + across},
		{false, "POST /v1/plugins/p/promote", "", "POST /plugin/promote?name=p"},
		{false, "POST /v1/plugins/p/rollback", "", "POST /plugin/rollback?name=p"},
	} {
		for _, got := range []struct {
			line   string
			status int
		}{{c.api, shop.do(c.api, c.body).StatusCode}, {c.console, user.do(c.console).StatusCode}} {
			if c.allowed && got.status >= 400 || !c.allowed && got.status != 403 {
				t.Errorf("%s: got %d, want allowed %v", got.line, got.status, c.allowed)
			}
		}
	}
	x.equal("the schedule that forwards out of the scope", x.want(200, "GET /v1/schedules/leaking", "").get("paused"), "true")
}

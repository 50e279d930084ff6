package console

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// markup tries to leave every HTML context. It is a valid part of any name.
const markup = `"'><xss a=1>`

// shop is a set of entities whose every name and text starts with label.
type shop struct {
	orders, stock, topic, plugin, schedule string
	handle, messageID, reports             string
	deadLetter, poison                     int64
}

// addShop creates something for every page to show: dead letters, a queue that is OFF, a conversation, a topic, a host and a canary.
func (s *site) addShop(label string) shop {
	s.t.Helper()
	shop := shop{orders: label + "orders", stock: label + "stock", topic: label + "topic", plugin: label + "plugin", schedule: label + "schedule", messageID: label + "id"}
	topic, subscription := broker.DefaultQueue(shop.topic, false), broker.DefaultQueue(broker.FormatSubscriptionPath(shop.topic, label+"sub"), false)
	topic.Topic = &broker.Topic{}
	subscription.Subscription = &broker.Subscription{Rules: []broker.Rule{{Name: "rule", SQL: "note = '" + strings.ReplaceAll(label, "'", "''") + "'"}}}
	stock := broker.DefaultQueue(shop.stock, true)
	stock.Retention = true
	_, err := s.broker.Apply(s.ctx, broker.Definitions{
		Queues:    []broker.QueueSettings{broker.DefaultQueue(shop.orders, false), stock, topic, subscription},
		Services:  []broker.Service{{Name: label + "web", Queue: shop.orders}, {Name: label + "store", Queue: shop.stock, Contracts: []string{broker.ContractDefault}}},
		Schedules: []broker.Schedule{{Name: shop.schedule, Cron: "0 0 29 2 *", Zone: "UTC", ToQueue: shop.orders, Body: label}},
	}, false)
	s.ok(err)

	c := s.admin.Client()
	m := api.Outgoing{MessageID: shop.messageID, SessionID: label, Type: label + "type", Body: []byte("</textarea></pre>" + label), Properties: map[string]string{label: label}}
	m.Subject = label
	shop.deadLetter = s.deadLetter(shop.orders, m, label+"reason", label+"description")
	m.MessageID += "2"
	_, err = c.Send(s.ctx, shop.orders, m)
	s.ok(err)

	side, err := c.BeginDialog(s.ctx, api.BeginDialogRequest{From: label + "web", To: label + "store"})
	s.ok(err)
	_, err = c.SendOnDialog(s.ctx, side.ConversationHandle, api.Outgoing{Body: []byte(label)})
	s.ok(err)
	for range broker.DefaultRollbacks {
		got, err := c.Receive(s.ctx, api.ReceiveRequest{Path: shop.stock, Wait: 5 * time.Second})
		s.ok(err)
		shop.handle, shop.poison = got[0].ConversationHandle, got[0].SequenceNumber
		s.ok(c.Abandon(s.ctx, got[0], label+"error"))
	}

	d := model.Deployment{Plugin: shop.plugin}
	for i, share := range []float64{0, 0, 0.1} {
		digest, err := s.broker.StoreModule(s.ctx, []byte{byte(i)})
		s.ok(err)
		version := model.DeployedVersion{Digest: digest, From: label + "module", Commit: label + "commit", Note: label + "note"}
		next := d.Deploy(version)
		if share > 0 {
			next = d.Try(version, share)
		}
		d, err = s.broker.ChangeDeployment(broker.WithActor(s.ctx, label+"actor"), d, next)
		s.ok(err)
	}
	monitor := model.MonitorReport{Queue: shop.orders, Plugin: shop.plugin, Digest: d.Digest, LastError: label, Refused: "00", Refusal: label}
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: label + "host", Monitors: []model.MonitorReport{monitor}}, time.Hour))
	s.ok(s.broker.KeepSteps(s.ctx, []broker.Step{{
		Kind: model.StepAttempt, At: time.Now(), Queue: shop.orders, MessageID: shop.messageID, Number: shop.deadLetter, Text: label, Plugin: label, TraceID: label,
	}}))

	shop.reports = label + "reports"
	s.addJobQueue(shop.reports)
	s.runJob(shop.reports, shop.messageID, label)(label)
	s.deadLetter(shop.reports, api.Outgoing{MessageID: shop.messageID + "2", Type: label, Body: []byte(label), Properties: map[string]string{label: label}},
		label+"reason", label+"description")

	stuck := model.StuckRow{ID: label + "row", Queue: label + "missing", SessionID: label, Created: time.Now(), Error: label + "rejected"}
	s.ok(s.broker.ReportDatabase(s.ctx, model.DatabaseReport{Name: label + "db", Error: label, StuckRows: 1, Stuck: []model.StuckRow{stuck}}))
	s.handler.invalidate()
	return shop
}

// pages are the addresses that no link leads to, or that a crawl might skip.
func (shop shop) pages() []string {
	return []string{
		"", "queues?q=" + url.QueryEscape(markup), "deadletters?by=none&q=" + url.QueryEscape(markup),
		"trace?id=" + url.QueryEscape(shop.messageID), "message?seq=1&path=" + url.QueryEscape(shop.orders), "queue?name=" + url.QueryEscape(shop.stock),
		"topic?test=1&name=" + url.QueryEscape(shop.topic) + "&properties=" + url.QueryEscape("note="+markup),
		"queue/jobs?name=" + url.QueryEscape(shop.reports),
		"queue/job/output?name=" + url.QueryEscape(shop.reports) + "&id=" + url.QueryEscape(shop.messageID),
	}
}

// changes has a valid form for every route that changes something.
func (shop shop) changes() map[string]url.Values {
	dead := convert.DeadLetterPath(shop.orders)
	return map[string]url.Values{
		"queue/status":         {"name": {shop.stock}, "status": {"active"}},
		"queue/send":           {"name": {shop.orders}},
		"queue/job/cancel":     {"name": {shop.reports}, "id": {shop.messageID + "2"}},
		"queue/job/retry":      {"name": {shop.reports}, "id": {shop.messageID + "2"}},
		"queue/job/rerun":      {"name": {shop.reports}, "id": {shop.messageID}},
		"jobs/bulk":            {"queue": {shop.reports}, "do": {"cancel"}, "id": {"0123456789"}},
		"queue/job/signal":     {"name": {shop.reports}, "id": {shop.messageID + "2"}, "signal": {"approved"}},
		"message/deadletter":   {"path": {shop.stock}, "seq": {"1"}},
		"message/edit":         {"path": {dead}, "seq": {"1"}, "body": {"x"}},
		"deadletters/resubmit": {"item": {"1:" + dead}, "id": {"0123456789"}},
		"deadletters/purge":    {"item": {"1:" + dead}, "id": {"0123456789"}, "count": {"1"}, "confirm": {"purge 1"}},
		"job/resume":           {"path": {dead}, "job": {"j"}, "id": {"0123456789"}},
		"job/cancel":           {"id": {"0123456789"}},
		"conversation/end":     {"handle": {shop.handle}, "code": {"1"}, "description": {"x"}},
		"schedule/pause":       {"name": {shop.schedule}, "paused": {"true"}},
		"schedule/run":         {"name": {shop.schedule}},
		"plugin/promote":       {"name": {shop.plugin}},
		"plugin/rollback":      {"name": {shop.plugin}},
		"plugin/plan":          {"name": {shop.plugin}, "plan": {"pro"}},
		"plugin/try":           {"name": {shop.plugin}},
	}
}

// maintenanceFields change when any reader runs the maintenance that is due, or uses a token.
var maintenanceFields = regexp.MustCompile(`(?m)^  (chg|nextdue|[0-9a-f]{64}) = \d+$`)

// dump returns everything that the namespace stores.
func (s *site) dump() string {
	client, keys := redistest.Shared(s.t).Client(s.t), "{"+s.admin.Client().Namespace()+"[/}]*"
	for _, result := range client.Keys(s.t.Context(), keys+":done:*").Val() { // on a busy machine these would expire between two dumps
		if err := client.Persist(s.t.Context(), result).Err(); err != nil {
			s.t.Fatal(err)
		}
	}
	return maintenanceFields.ReplaceAllString(redistest.Dump(s.t, client, keys), "")
}

// addArchive ends a conversation on a queue with an archive, and indexes it as a host would.
func (s *site) addArchive(label string) {
	b, q := inclient.Store(s.admin.Client()), broker.DefaultQueue(label+"audited", true)
	q.Retention, q.Archive = true, true
	desk := broker.Service{Name: label + "desk", Queue: q.Name, Contracts: []string{broker.ContractDefault}}
	_, err := b.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}, Services: []broker.Service{desk}}, false)
	s.ok(err)
	side, err := b.Begin(s.ctx, broker.Dialog{From: desk.Name, To: desk.Name})
	s.ok(err)
	_, err = b.SendOn(s.ctx, side.Handle, broker.Outgoing{MessageID: label, Body: []byte(label)})
	s.ok(err)
	s.ok(b.End(s.ctx, side.Handle, model.Ending{Code: 1, Text: label}, 0))
	s.ok(b.DialogArchive().Run(s.ctx))
}

func TestMarkupStaysTextAndViewingChangesNothing(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t) // one browser visits every page
	t.Parallel()
	s := withQueues(t)
	shop := s.addShop(markup)
	s.addArchive(markup)
	b := s.login(api.RoleManage)
	before, visited := s.dump(), map[string]bool{}
	inline := regexp.MustCompile(`<xss|<style|<script>|<[^>]* (style|on[a-z]+)="|ZgotmplZ`)
	b.crawl(func(r response) {
		r.want(http.StatusOK)
		visited["GET "+strings.TrimPrefix(r.Request.URL.Path, prefix)] = true
		if policy := r.Header.Get("Content-Security-Policy"); policy != contentSecurityPolicy || r.Header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s has the headers %v", r.Request.URL, r.Header)
		}
		if strings.HasPrefix(r.Header.Get("Content-Type"), "text/html") {
			if found := inline.FindString(r.body); found != "" {
				t.Errorf("%s contains %s", r.Request.URL, found)
			}
		} else if !strings.Contains(r.Request.URL.Path, "/static/") && !strings.HasPrefix(r.Header.Get("Content-Disposition"), "attachment") {
			t.Errorf("%s is not a download", r.Request.URL)
		}
	}, shop.pages()...)
	for _, rt := range routes {
		if strings.HasPrefix(rt.pattern, "GET") && !visited[strings.TrimSuffix(rt.pattern, "{$}")] && rt.access != public && rt.pattern != "GET /job" {
			t.Errorf("the crawl did not reach %s", rt.pattern)
		}
	}
	b.get(shop.pages()[4]).want(http.StatusOK, "</textarea></pre>"+markup, markup+"reason", markup+"description")
	if r := b.get("queue?name=" + url.QueryEscape(markup+"x")).want(http.StatusNotFound); inline.MatchString(r.body) {
		t.Error("an error page contains markup")
	}
	if d := cmp.Diff(before, s.dump()); d != "" {
		t.Errorf("viewing changed what Redis stores:\n%s", d)
	}
}

func TestEveryRouteChecksSessionRoleAndCSRF(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	shop := s.addShop("shop-")
	nobody, viewer, manager := s.anonymous(), s.login(api.RoleRead), s.login(api.RoleManage)
	onCall := s.login(api.RoleOperate)
	before := s.dump()
	for _, rt := range routes {
		method, path, _ := strings.Cut(strings.TrimSuffix(rt.pattern, "{$}"), " /")
		if rt.access == public {
			continue
		}
		form := shop.changes()[path]
		if form == nil && method == http.MethodPost && rt.access != reader {
			t.Errorf("shop.changes has no form for %s", path)
		}
		with := func(csrf string) url.Values {
			values := url.Values{"csrf": {csrf}}
			maps.Copy(values, form)
			return values
		}
		if r := nobody.do(method, path, with("")); r.StatusCode != http.StatusUnauthorized && r.Request.URL.Path != prefix+"/login" {
			t.Errorf("%s without a session: %d", rt.pattern, r.StatusCode)
		}
		if rt.access == writer {
			viewer.do(method, path, with(viewer.csrf)).want(http.StatusForbidden, "needs manage")
			onCall.do(method, path, with(onCall.csrf)).want(http.StatusForbidden, "needs manage")
		}
		if rt.access == operator {
			viewer.do(method, path, with(viewer.csrf)).want(http.StatusForbidden, "needs operate or manage")
		}
		if method == http.MethodPost {
			manager.do(method, path, with("")).want(http.StatusForbidden, "another session")
			manager.do(method, path, with(viewer.csrf)).want(http.StatusForbidden, "another session")
			manager.do(method, path, with(manager.csrf), "Sec-Fetch-Site", "same-site").want(http.StatusForbidden, "its own pages")
			manager.do(method, path, with(manager.csrf), "Origin", "http://other.example").want(http.StatusForbidden, "its own pages")
		}
	}
	if d := cmp.Diff(before, s.dump()); d != "" {
		t.Errorf("a rejected request changed something:\n%s", d)
	}
}

func TestAReadTokenSeesNoWriteControls(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := withQueues(t)
	shop := s.addShop("shop-")
	s.login(api.RoleRead).crawl(func(r response) {
		r.want(http.StatusOK) // so no link leads to a page for managers
		for _, form := range formPattern.FindAllStringSubmatch(r.body, -1) {
			if form[1] != "logout" {
				t.Errorf("%s has a form for %s", r.Request.URL, form[1])
			}
		}
		if strings.Contains(r.body, "Resubmit selected") {
			t.Errorf("%s offers to resubmit", r.Request.URL)
		}
	}, shop.pages()...)
}

func TestAnOperatorSeesOnlyItsOwnControls(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := withQueues(t)
	forms := map[string]bool{}
	s.login(api.RoleOperate).crawl(func(r response) {
		if r.want(http.StatusOK); strings.Contains(r.body, "deadletters/purge") {
			t.Errorf("%s offers to purge", r.Request.URL)
		}
		for _, form := range formPattern.FindAllStringSubmatch(r.body, -1) {
			action, _, _ := strings.Cut(form[1], "?")
			forms[action] = true
		}
	}, s.addShop("shop-").pages()...)
	want := strings.Fields("conversation/end deadletters/resubmit jobs/bulk logout message/deadletter queue/job/cancel queue/job/rerun queue/job/retry queue/status schedule/pause")
	if d := cmp.Diff(want, slices.Sorted(maps.Keys(forms))); d != "" {
		t.Error(d)
	}
}

func TestAScopeHidesAndProtectsOtherEntities(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := withQueues(t)
	own, foreign := s.addShop("own-"), s.addShop("secret-")
	b := s.login(api.RoleManage, "own-*")
	b.get("").want(http.StatusOK, "own-stock is OFF", "of 4 queues")
	b.crawl(func(r response) {
		if r.want(http.StatusOK); strings.Contains(r.body, "secret-") || strings.Contains(r.body, "plugin/rollback") {
			t.Errorf("%s shows too much: %s", r.Request.URL, r.text())
		}
	}, own.pages()...)

	before := s.dump()
	for _, page := range []string{
		"queue?name=secret-stock", "topic?name=secret-topic", "message?seq=1&path=secret-orders", "message/body?seq=1&path=secret-orders",
		"conversation?handle=" + foreign.handle, "events?queue=secret-stock", "deadletters?queue=secret-orders",
		"archive?queue=secret-stock", "archive/conversation?queue=secret-stock&handle=" + foreign.handle, "archive/body?queue=secret-stock&row=0&handle=" + foreign.handle,
	} {
		b.get(page).want(http.StatusForbidden)
	}
	b.get("plugin?name=secret-plugin").want(http.StatusNotFound)
	b.get("trace?id=secret-id&queue=secret-orders&seq=1").want(http.StatusOK, "Nothing is known")
	for path, form := range foreign.changes() {
		if r := b.post(path, form); r.StatusCode != http.StatusForbidden {
			t.Errorf("%s: %d %s", path, r.StatusCode, r.text())
		}
	}
	if d := cmp.Diff(before, s.dump()); d != "" {
		t.Errorf("a request outside the scope changed something:\n%s", d)
	}
	b.finish("deadletters/resubmit", b.get("deadletters/resubmit").form("deadletters/resubmit")).want(http.StatusOK, "Resubmitted 2 of 2")
	s.wantCounts(foreign.orders, 1, 1)
}

func TestAScopeWithoutPluginsDoesNotLookLikeAnOutage(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "mail")
	const tile = "<span>Hosts</span>"
	scoped, unscoped := s.login(api.RoleRead, "mail"), s.login(api.RoleRead)
	if strings.Contains(scoped.get("").body, tile) || !strings.Contains(unscoped.get("").body, tile) {
		t.Error("only the overview of the whole namespace should count no hosts")
	}
	scoped.get("hosts").want(http.StatusOK, "scope hides other hosts")
	unscoped.get("hosts").want(http.StatusOK, "No host is up")
}

func TestLogin(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	b := s.anonymous()
	form := b.get("queue?name=orders").want(http.StatusOK, "Log in").form("login")
	for secret, status := range map[string]int{"": http.StatusUnauthorized, "parley_x": http.StatusUnauthorized, s.token(api.RoleSend).Secret: http.StatusForbidden} {
		b.post("login", url.Values{"token": {secret}}).want(status)
	}
	b.post("login", url.Values{"token": {s.token(api.RoleDeploy).Secret}}).want(http.StatusForbidden, "has the role deploy")
	token := s.token(api.RoleRead)
	form.Set("token", token.Secret)
	r := b.post("login", form).want(http.StatusOK, "The queue is empty")
	if cookie := r.Request.Response.Cookies()[0]; !cookie.HttpOnly || cookie.SameSite != http.SameSiteLaxMode || cookie.Path != prefix+"/" {
		t.Errorf("the session cookie is %v", cookie)
	}
	for _, back := range []string{"//other.example", "https://other.example", prefix + "/../../x", prefix + `/\other.example`, prefix + "//other.example"} {
		form.Set("back", back)
		if at := b.post("login", form).Request.URL; at.Path != prefix+"/" || "http://"+at.Host != s.server.URL {
			t.Errorf("back=%s leads to %s", back, at)
		}
	}
	s.ok(s.admin.RevokeToken(s.ctx, token.Name))
	redistest.Eventually(t, "the session to end", func() bool {
		return b.do(http.MethodGet, "", nil, "Parley-Live", "1").StatusCode == http.StatusUnauthorized
	})
}

func TestLoggingOutEndsACopyOfTheCookie(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	token := s.token(api.RoleManage)
	logIn := func() (*browser, *http.Cookie) {
		b := s.anonymous()
		r := b.post("login", url.Values{"token": {token.Secret}}).want(http.StatusOK)
		b.csrf = r.form("logout").Get("csrf")
		return b, r.Request.Response.Cookies()[0]
	}
	b, cookie := logIn()
	admits := func(value string) bool {
		return s.anonymous().do(http.MethodGet, "", nil, "Parley-Live", "1", "Cookie", cookie.Name+"="+value).StatusCode == http.StatusOK
	}
	var last *http.Cookie
	for range 12 { // a team shares the token
		_, last = logIn()
	}
	if _, err := s.admin.Authenticate(s.ctx, cookie.Value); err == nil || strings.Contains(cookie.Value, token.Secret) || admits(token.Secret) || !admits(cookie.Value) {
		t.Fatalf("the cookie is a token, or has no session: %v", cookie)
	}
	if tokens, err := s.admin.Tokens(s.ctx); err != nil || len(tokens) != 1 {
		t.Errorf("the tokens are %v, %v", tokens, err)
	}
	b.post("logout", url.Values{})
	if admits(cookie.Value) || !admits(last.Value) {
		t.Error("the logout has left a copy of its cookie working, or has ended another session")
	}
	_, err := s.admin.RotateToken(s.ctx, api.RotateTokenRequest{Name: token.Name})
	s.ok(err)
	redistest.Eventually(t, "the sessions of the old secret to end", func() bool { return !admits(last.Value) })
}

func TestALoginLinkWorksOnce(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	link := s.handler.LoginPath(api.Principal{Name: "operator@laptop", Role: api.RoleManage})
	first, second := s.anonymous(), s.anonymous()
	first.csrf = first.get(link).want(http.StatusOK, "Overview").form("logout").Get("csrf")
	second.get(link).want(http.StatusUnauthorized, "already been used")
	first.post("queue/status", url.Values{"name": {"orders"}, "status": {"disabled"}}).want(http.StatusOK, "Disabled by operator@laptop")
	first.post("logout", url.Values{})
	first.get("queues").want(http.StatusOK, "Log in")
}

func TestLoopbackAnswersOnlyToItsOwnNames(t *testing.T) {
	t.Parallel()
	b := withQueues(t).anonymous()
	allowed := []string{"localhost", "LOCALHOST:8080", "127.0.0.1:1", "[::1]:8080", "ops.example"}
	for _, host := range append([]string{"rebound.example", "localhost.example:8080", "127.0.0.1.example"}, allowed...) {
		if status := b.do(http.MethodGet, "login", nil, "Host", host).StatusCode; (status == http.StatusOK) != slices.Contains(allowed, host) {
			t.Errorf("Host %s: %d", host, status)
		}
	}
}

func TestBadInputIsExplained(t *testing.T) {
	t.Parallel()
	b := withQueues(t, "orders").login(api.RoleManage)
	for page, text := range map[string]string{
		"?span=year": "span must be", "queues?sort=x": "sort must be", "queue?name=orders&where=a+%3D": "where:", "queue?name=orders&state=x": "state must be",
		"deadletters?since=yesterday": "since must be a duration", "deadletters?group=x": "ten-digit", "message?path=orders&seq=-1": "whole number",
		"deadletters/purge?items=1": "No dead letter is selected", "deadletters/resubmit?item=1:orders": "does not name a dead letter", "queues?q=%zz": "malformed",
	} {
		b.get(page).want(http.StatusBadRequest, text)
	}
	b.get("queues?page=99999999999").want(http.StatusOK, "orders")
	b.get("nowhere").want(http.StatusNotFound)
	b.post("queue/send", url.Values{"name": {"orders"}, "body": {"keep me"}, "properties": {"a=1\r\noops"}}).want(http.StatusBadRequest, "Line 2", "keep me")
	b.post("queue/send", url.Values{"name": {"orders"}, "body": {strings.Repeat("x", maxFormBytes)}}).want(http.StatusRequestEntityTooLarge)
	b.wantCounts("orders", 0, 0)
}

func TestAnOutageShowsABanner(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t, redistest.Persistent())
	s := newSite(t, redis.URL())
	s.ok(s.admin.CreateQueue(s.ctx, "orders"))
	b := s.anonymous()
	b.get(s.handler.LoginPath(api.Principal{Name: "operator", Role: api.RoleRead})).want(http.StatusOK, "orders")
	redis.Kill(t)
	b.get("").want(http.StatusServiceUnavailable, "Redis is unreachable")
	if r := s.anonymous().post("login", url.Values{"token": {"parley_x"}}).want(http.StatusServiceUnavailable); strings.Contains(r.body, redis.Addr()) {
		t.Error("the login page names the Redis server")
	}
	redis.Restart(t)
	redistest.Eventually(t, "the console to recover", func() bool { return b.get("").StatusCode == http.StatusOK })
}

package console

import (
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model/convert"
)

// The browser tests submit the forms, in browsertest/forms.test.js. This finds one that they lack without a browser.
func TestEveryFormNamesItsPageAndListsItsTextFields(t *testing.T) {
	t.Parallel()
	forms := regexp.MustCompile(`(?s)<form[^>]* method="post".*?</form>`)
	fields := regexp.MustCompile(`<(?:input|textarea)\b[^>]*`)
	typed := regexp.MustCompile(`Typed "([^"]+)" "([^"]+)"`)
	names, _ := fs.Glob(files, "templates/*.html")
	shared, _ := fs.Glob(files, "templates/shared/*.html")
	for _, name := range slices.Concat(names, shared) {
		text, _ := files.ReadFile(name)
		for _, form := range forms.FindAllString(string(text), -1) {
			if !regexp.MustCompile(`template "(csrf|seen)"`).MatchString(form) && name != "templates/login.html" {
				t.Errorf("%s: a form lacks the template csrf: %.100s", name, form)
			}
			for _, field := range fields.FindAllString(form, -1) {
				takesNoText := regexp.MustCompile(`^<textarea|type="(hidden|password|checkbox|radio)"`).MatchString(field)
				if !takesNoText && !typed.MatchString(field) {
					t.Errorf("%s: %s> does not get its value from Typed", name, field)
				}
			}
			for _, call := range typed.FindAllStringSubmatch(form, -1) {
				if !slices.Contains(strings.Fields(textFields["/"+call[1]]), call[2]) {
					t.Errorf("%s: textFields lacks %s of %s", name, call[2], call[1])
				}
			}
		}
	}
}

func TestARejectedConfirmationKeepsItsRateAndItsFilter(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	b := s.login(api.RoleOperate)
	form := b.get("deadletters/resubmit?queue=orders&reason=Declined").form("deadletters/resubmit")
	form.Set("rate", "50/z")
	again := b.post("deadletters/resubmit", form).want(http.StatusBadRequest, "The rate", "Resubmit 5 dead letters").lacks("What you typed")
	if cancel := again.target("Cancel"); !strings.Contains(again.body, `value="50/z"`) || !strings.HasSuffix(cancel, "deadletters?queue=orders&reason=Declined") {
		t.Errorf("Cancel leads to %s, from %s", cancel, again.body)
	}
	b.finish("deadletters/resubmit", again.form("deadletters/resubmit")).want(http.StatusOK, "Resubmitted 5 of 5")
}

func TestTextOutlastsItsMessageAndItsSession(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	seq := s.deadLetter("orders", api.Outgoing{}, "Bad", "")
	b := s.login(api.RoleManage)
	form := b.get(fmt.Sprint("message/edit?seq=", seq, "&path=", url.QueryEscape(convert.DeadLetterPath("orders")))).editor()
	form.Set("body", "an hour of <work>")
	_, err := inclient.Store(s.admin.Client()).Resubmit(s.ctx, "orders", seq)
	s.ok(err)
	b.post("message/edit", form).want(http.StatusNotFound, "What you typed", "an hour of <work>", "Back to the page")
	s.anonymous().post("message/edit", form).want(http.StatusUnauthorized, "an hour of <work>")
}

func TestAConfirmationCountsAgainEachTimeItIsOpened(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	b, c := s.login(api.RoleManage), s.admin.Client()
	for count := 5; count < 8; count++ {
		b.get("deadletters/purge?reason=Declined&until=2099-01-01").want(http.StatusOK, fmt.Sprint("Type purge ", count), "until 2099-01-01")
		sent, err := c.Send(s.ctx, "orders", api.Outgoing{}) // the console does not hear of it
		s.ok(err)
		_, err = s.admin.DeadLetterMessage(s.ctx, api.DeadLetterMessageRequest{Path: "orders", SequenceNumber: sent.SequenceNumber, Reason: "Declined"})
		s.ok(err)
	}
}

func TestAnExportTakesOnlyWhatIsTicked(t *testing.T) {
	t.Parallel()
	b := withFailures(t).login(api.RoleRead)
	query := url.Values{"items": {"1"}, "reason": {"Timeout"}}
	for _, box := range regexp.MustCompile(`name="item" value="([^"]*)"`).FindAllStringSubmatch(b.get("deadletters?by=none&reason=Timeout").body, 3) {
		query.Add("item", html.UnescapeString(box[1]))
	}
	for ticked, want := range map[string]int{query.Encode(): 3, "items=1&reason=Timeout": 20} {
		if got := strings.Count(b.get("deadletters/export?"+ticked).want(http.StatusOK).body, "\n"); got != want {
			t.Errorf("%s exports %d, want %d", ticked, got, want)
		}
	}
	query.Add("item", "999:"+convert.DeadLetterPath("orders"))
	b.get("deadletters/export?"+query.Encode()).want(http.StatusNotFound, "20 of 25")
}

func TestAPauseFromAStalePageLeavesAQueueOff(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	shop := s.addShop("shop-")
	form := url.Values{"name": {shop.stock}, "status": {"receive_disabled"}, "seen": {"active"}, "back": {prefix + "/queue?name=" + shop.stock}}
	s.login(api.RoleManage).post("queue/status", form).want(http.StatusConflict, "has changed since you looked", "A poison message turned this queue OFF")
}

func TestADeadLetterWithoutAReasonOrWithAnOverrideReadsRight(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	s.deadLetter("orders", api.Outgoing{Body: []byte("a\u202eb")}, "gnp.\u202eexe", "")
	b := s.login(api.RoleManage)
	for _, page := range []string{"deadletters", "events", "message?path=orders&seq=1"} {
		if text := b.get(page).want(http.StatusOK, `gnp.\u202eexe`).text(); strings.Contains(text, "\u202e") {
			t.Errorf("%s has an override: %s", page, text)
		}
	}
	if body := b.get("message/edit?path=orders&seq=1").editor().Get("body"); body != "a\u202eb" {
		t.Errorf("the editor has %q", body)
	}
	_, err := s.admin.Client().Send(s.ctx, "orders", api.Outgoing{})
	s.ok(err)
	b.post("message/deadletter", b.get("message?path=orders&seq=2").form("message/deadletter")).want(http.StatusOK, "No reason was given")
	b.get(b.get("deadletters").target("(no reason)")).want(http.StatusOK, "1 of 2", "orders #2")
}

// converse begins a conversation between two services of a queue with an archive, and returns the handles of both sides.
func (s *site) converse(bodies ...string) (near, far string) {
	b, q := inclient.Store(s.admin.Client()), broker.DefaultQueue("claims", true)
	q.Retention, q.Archive = true, true
	services := []broker.Service{{Name: "Web", Queue: q.Name}, {Name: "Claims", Queue: q.Name, Contracts: []string{broker.ContractDefault}}}
	_, err := b.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}, Services: services}, false)
	s.ok(err)
	side, err := b.Begin(s.ctx, broker.Dialog{From: "Web", To: "Claims"})
	s.ok(err)
	for _, body := range bodies {
		_, err = b.SendOn(s.ctx, side.Handle, broker.Outgoing{Body: []byte(body)})
		s.ok(err)
	}
	side, err = b.Endpoint(s.ctx, side.Handle)
	s.ok(err)
	s.handler.invalidate()
	return side.Handle, side.FarHandle
}

func TestRetainedMessagesAreWholeAndPaged(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	var bodies []string
	for i := range 105 {
		bodies = append(bodies, fmt.Sprint(strings.Repeat("x", 520), " end of ", i, "."))
	}
	near, _ := s.converse(bodies...)
	b := s.login(api.RoleRead)
	b.get("conversation?handle="+near).want(http.StatusOK, bodies[0], "1–50 of 105", "These are the first 20")
	last := b.get("conversation?page=3&handle="+near).want(http.StatusOK, bodies[104])
	if got := b.get(last.target("Download")).body; got != bodies[100] {
		t.Errorf("the download is %q", got)
	}
}

func TestAnEndSaysWhetherTheFarSideIsToldAndLeadsToTheArchive(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	b := s.login(api.RoleManage)
	end := func(handle string) response {
		return b.post("conversation/end", url.Values{"handle": {handle}, "code": {"127"}, "description": {"x"}, "back": {prefix + "/conversation?handle=" + handle}})
	}
	near, far := s.converse("a claim")
	end(near).want(http.StatusOK, "Claims receives error 127", "Read it in the archive")
	end(far).want(http.StatusOK, "Web gets no error, because the conversation had already ended").lacks("receives error")
	b.get("conversation?handle="+near).want(http.StatusOK, "rchive")
	unused, _ := s.converse()
	end(unused).want(http.StatusOK, "nothing was ever sent")
	b.get("conversation?queue=claims&handle=oops").want(http.StatusNotFound, "Conversations")
}

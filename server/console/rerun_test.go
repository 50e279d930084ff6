package console

import (
	"html"
	"net/http"
	"testing"

	"parley/api"
)

func TestARerunIsConfirmedWithWhatTheUserHasSeen(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	s.runJob("reports", "a", "")("done")
	current := func() api.Job {
		job, err := s.admin.Job(s.ctx, api.JobRef{Queue: "reports", ID: "a"})
		s.ok(err)
		return job
	}
	first := current()
	page := "queue/job/rerun?id=a&name=reports&uid=" + first.UID
	post := func(b *browser, shown response, input ...string) response {
		form := map[string][]string{}
		for _, field := range hiddenPattern.FindAllStringSubmatch(shown.body, -1) {
			form[field[1]] = []string{html.UnescapeString(field[2])}
		}
		if input != nil {
			form["input"] = input
		}
		return b.post(page, form)
	}
	operator, manager := s.login(api.RoleOperate), s.login(api.RoleManage)
	stale := operator.get(page).want(http.StatusOK, "The job has completed", "needs the role manage").lacks("<textarea")
	post(operator, stale, "fixed").want(http.StatusForbidden)

	diff := post(manager, manager.get(page), "<b>fixed").want(http.StatusOK, "Changes to the input").lacks("<b>fixed")
	if current().UID != first.UID {
		t.Fatal("the job started before its diff was shown")
	}
	post(manager, diff, "<b>fixed")
	second := current()
	if string(second.Stored.Input.Body) != "<b>fixed" {
		t.Fatalf("the rerun is %+v", second)
	}
	_, err := s.admin.CancelJob(s.ctx, second.JobRef)
	s.ok(err)

	post(operator, stale).want(http.StatusConflict, "already rerun", "last rerun")
	if current().UID != second.UID {
		t.Fatal("a page from before the rerun started another")
	}
	again := operator.get(page).want(http.StatusOK, "rerun before", "was cancelled")
	if post(operator, again); current().UID == second.UID {
		t.Error("the confirmed rerun did not start")
	}
}

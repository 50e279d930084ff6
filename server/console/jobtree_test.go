package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// CheckJobTree gets its host from jobtreehost_test.go, because package parley imports this one.
func CheckJobTree(t *testing.T, serve func(*testing.T, *client.Client)) {
	s := withJobQueue(t)
	s.addJobQueue("rows")
	serve(t, s.admin.Client())
	ref := s.startJob(api.Outgoing{MessageID: "import"}).JobRef
	redistest.Eventually(t, "the children", func() bool {
		job, err := s.admin.JobWithSteps(s.ctx, ref)
		return err == nil && job.Children["completed"] == 58 && job.Children["failed"] == 1 && job.Children["waiting"] == 1
	})

	b := s.login(api.RoleRead)
	list := b.get("jobs/search").want(http.StatusOK, "all 61", "1 failed 1 waiting 58 completed", "11 more not shown")
	if strings.Index(list.body, ">import<") > strings.Index(list.body, ">import.row.") {
		t.Error("a child is listed before its parent")
	}
	b.get(b.get(list.target("List all jobs in order")).target("Older")).want(http.StatusOK, "child of import")
	b.get("queue/jobs?name=rows&status=failed").want(http.StatusOK, "<xss> is no address (WorkflowFailed)", "child of import")

	page := b.get(jobByID("import")).want(http.StatusOK, "Error of a child", "<xss> is no address", "In child row › step check", "60 children").lacks("<xss")
	b.get(b.get(page.target("58 completed")).want(http.StatusOK, "1–50 of 58").target("Next")).want(http.StatusOK, "51–58 of 58")
	b.get(b.get(page.target("1 waiting")).target("Show steps")).want(http.StatusOK, "signal of the child")

	scoped := s.login(api.RoleRead, "reports")
	scoped.get("jobs/search").want(http.StatusOK, "all 1scheduled", "1 unfinished").lacks("import.row.")
	scoped.get(jobByID("import")).want(http.StatusOK, "Its steps cannot be read").lacks("step of the child")
}

// CheckJobConversation is like CheckJobTree, for a workflow that awaits a reply of the service Warehouse.
func CheckJobConversation(t *testing.T, serve func(*testing.T, *client.Client)) {
	s := withJobQueue(t)
	serve(t, s.admin.Client())
	ref, id := s.startJob(api.Outgoing{MessageID: "order-7"}).JobRef, ""
	redistest.Eventually(t, "the request", func() bool {
		if job, err := s.admin.JobWithSteps(s.ctx, ref); err == nil && len(job.Steps) == 2 {
			id = job.Steps[0].Conversation.ConversationID
		}
		return id != ""
	})
	b := s.login(api.RoleManage)
	page := b.get(jobByID("order-7")).want(http.StatusOK, `a reply on dialog "stock"`).lacks("Send signal")
	page = b.get(page.target("stock")).want(http.StatusOK, "parley/workflow/reports → Warehouse", "Retained by Warehouse")
	b.get(page.target("order-7")).want(http.StatusOK, "Timeline")

	dialog, err := s.admin.Dialog(s.ctx, id, 0)
	s.ok(err)
	b.get("conversations").want(http.StatusOK, "parley/workflow/reports → Warehouse", "job order-7", "far side").lacks("Warehouse ←")
	s.login(api.RoleRead, "warehouse").get("conversations").want(http.StatusOK, "Warehouse ←").lacks("order-7")
	s.login(api.RoleRead, "warehouse").get("conversation?handle="+dialog.FarHandle).want(http.StatusOK, "Warehouse").lacks("order-7")
	_, err = inclient.Store(s.admin.Client()).Begin(s.ctx, broker.Dialog{From: "Warehouse", To: "Warehouse", Group: "<b>restock 7"})
	s.ok(err)
	b.get("conversations?group=%3Cb%3Erestock+7").want(http.StatusOK, "Warehouse → Warehouse", "<b>restock 7").lacks("parley/workflow/reports")
	checkRepairOfARequest(s, b, dialog.FarHandle)
}

// checkRepairOfARequest has a workflow's request turn the queue warehouse OFF.
func checkRepairOfARequest(s *site, b *browser, handle string) {
	for range 5 {
		got, err := inclient.Store(s.admin.Client()).Receive(s.ctx, "warehouse", model.ReceiveOptions{Max: 1, Top: 1, Wait: time.Minute})
		s.ok(err)
		_, err = inclient.Store(s.admin.Client()).Settle(s.ctx, "warehouse", got[0].Token, model.Settlement{Verdict: model.VerdictRollback})
		s.ok(err)
	}
	page := b.get("queue?name=warehouse").want(http.StatusOK, "so the service can compensate", "cannot be resubmitted").lacks("End with error")
	b.post("message/deadletter", page.form("message/deadletter")).want(http.StatusOK, "The message is out of the way")

	form := b.get("conversation?handle=" + handle).form("conversation/end")
	form.Set("handle", handle)
	form.Set("code", "127")
	form.Set("description", "given up")
	b.post("conversation/end", form).want(http.StatusOK, "so it will not compensate")
}

package console

import (
	"context"
	"net/http"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/config/sso"
)

type route struct {
	pattern string
	access  api.Permission
	serve   func(*visit) error
}

// Entity names may contain slashes and dots, so they travel in the query, where no proxy normalizes them.
var routes = []route{
	{"GET /login", public, showLogin},
	{"POST /login", public, login},
	{"GET /login/oidc", public, beginSignOn},
	{"GET " + sso.CallbackPath, public, finishSignOn},
	{"POST /logout", reader, logout},

	{"GET /{$}", reader, showOverview},
	{"GET /queues", reader, showQueues},
	{"GET /map", reader, showMap},
	{"GET /queue", reader, showQueue},
	{"POST /queue/status", operator, setQueueStatus},
	{"POST /queue/send", writer, sendMessage},
	{"GET /queue/jobs", reader, showJobs},
	{"GET /queue/job", reader, showJob},
	{"GET /queue/job/result", reader, downloadResult},
	{"GET /queue/job/input", reader, downloadInput},
	{"GET /queue/job/output", reader, readJobOutput},
	{"GET /queue/job/rerun", operator, confirmRerun},
	{"POST /queue/job/rerun", operator, rerunJob},
	{"POST /queue/job/cancel", operator, cancelJob},
	{"POST /queue/job/retry", operator, retryJob},
	{"POST /queue/job/signal", operator, signalJob},
	{"GET /jobs/search", reader, searchJobs},
	{"GET /jobs/bulk", operator, confirmBulkJobs},
	{"POST /jobs/bulk", operator, startBulkJobs},

	{"GET /message", reader, showMessage},
	{"GET /message/body", reader, downloadBody},
	{"POST /message/deadletter", operator, deadLetterMessage},
	{"GET /message/edit", writer, showEditor},
	{"POST /message/edit", writer, editMessage},

	{"GET /deadletters", reader, showDeadLetters},
	{"GET /deadletters/export", reader, exportDeadLetters},
	{"POST /deadletters/scan", reader, controlScan},
	{"GET /deadletters/resubmit", operator, confirmResubmit},
	{"POST /deadletters/resubmit", operator, startResubmit},
	{"GET /deadletters/purge", writer, confirmPurge},
	{"POST /deadletters/purge", writer, startPurge},
	{"GET /jobs", reader, showBulkActions},
	{"GET /job", reader, showBulkAction},
	{"POST /job/cancel", operator, cancelBulk},
	{"POST /job/resume", operator, resumeBulk},

	{"GET /conversations", reader, showConversations},
	{"GET /conversation", reader, showConversation},
	{"GET /conversation/body", reader, downloadRetainedBody},
	{"POST /conversation/end", operator, endConversation},
	{"GET /archive", reader, showArchive},
	{"GET /archive/conversation", reader, showTranscript},
	{"GET /archive/body", reader, downloadArchivedBody},
	{"GET /schedules", reader, showSchedules},
	{"POST /schedule/pause", operator, pauseSchedule},
	{"POST /schedule/run", operator, runSchedule},
	{"GET /topics", reader, showTopics},
	{"GET /topic", reader, showTopic},
	{"GET /plugins", reader, showPlugins},
	{"GET /plugin", reader, showPlugin},
	{"GET /plugin/logs", reader, showPluginLogs},
	{"POST /plugin/promote", writer, promotePlugin},
	{"POST /plugin/rollback", writer, rollBackPlugin},
	{"POST /plugin/plan", writer, setPlan},
	{"GET /plugin/try", writer, showTestRun},
	{"POST /plugin/try", writer, tryPlugin},
	{"GET /hosts", reader, showHosts},
	{"GET /memory", reader, showMemory},
	{"GET /events", reader, showEvents},
	{"GET /trace", reader, showTrace},
	{"POST /trace/search", reader, controlTrace},

	{"GET /", reader, func(*visit) error { return broker.ErrUnknownEntity.With("the console has no such page") }},
}

// Limits of a request.
const (
	readTimeout  = 5 * time.Second  // after it, a page says that Redis does not answer
	writeTimeout = 20 * time.Second // a change may wait for locks or hosts
)

func (h *Handler) newMux() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /static/{file}", serveAsset)
	for _, rt := range routes {
		mux.HandleFunc(rt.pattern, func(w http.ResponseWriter, r *http.Request) {
			timeout := readTimeout
			if r.Method == http.MethodPost || isSignOn(r) {
				timeout = writeTimeout
			}
			ctx, cancel := context.WithTimeout(r.Context(), timeout)
			defer cancel()
			v := &visit{Handler: h, ctx: admin.WithPrincipal(ctx, api.Principal{}), w: w, r: r} // before login it may do nothing
			defer v.releaseForm()
			if err := v.admit(rt.access); err != nil {
				v.fail(err)
			} else if err := v.serveInRole(rt); err != nil && (rt.access == public || !v.returnToForm(err)) {
				v.fail(err)
			}
		})
	}
	return mux
}

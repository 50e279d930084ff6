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

	{"GET /{$}", reader, with((*visit).snapshot, showOverview)},
	{"GET /queues", reader, showQueues},
	{"GET /map", reader, with((*visit).snapshot, showMap)},
	{"GET /queue", reader, showQueue},
	{"POST /queue/status", operator, setQueueStatus},
	{"POST /queue/send", writer, sendMessage},
	{"GET /queue/jobs", reader, showJobs},
	{"GET /queue/job", reader, showJob},
	{"GET /queue/job/result", reader, with((*visit).job, downloadResult)},
	{"GET /queue/job/input", reader, with((*visit).job, downloadInput)},
	{"GET /queue/job/output", reader, readJobOutput},
	{"GET /queue/job/rerun", operator, with((*visit).job, confirmRerun)},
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
	{"GET /message/edit", writer, with((*visit).openEditor, (*visit).renderEditor)},
	{"POST /message/edit", writer, with((*visit).openEditor, editMessage)},

	{"GET /deadletters", reader, showDeadLetters},
	{"GET /deadletters/export", reader, exportDeadLetters},
	{"POST /deadletters/scan", reader, controlScan},
	{"GET /deadletters/resubmit", operator, confirmResubmit},
	{"POST /deadletters/resubmit", operator, startResubmit},
	{"GET /deadletters/purge", writer, confirmPurge},
	{"POST /deadletters/purge", writer, startPurge},
	{"GET /jobs", reader, with((*visit).snapshot, showBulkActions)},
	{"GET /job", reader, showBulkAction},
	{"POST /job/cancel", operator, cancelBulk},
	{"POST /job/resume", operator, resumeBulk},

	{"GET /conversations", reader, with((*visit).snapshot, showConversations)},
	{"GET /conversation", reader, showConversation},
	{"GET /conversation/body", reader, downloadRetainedBody},
	{"POST /conversation/end", operator, endConversation},
	{"GET /archive", reader, with((*visit).snapshot, showArchive)},
	{"GET /archive/conversation", reader, with((*visit).transcript, showTranscript)},
	{"GET /archive/body", reader, with((*visit).transcript, downloadArchivedBody)},
	{"GET /schedules", reader, showSchedules},
	{"POST /schedule/pause", operator, pauseSchedule},
	{"POST /schedule/run", operator, runSchedule},
	{"GET /topics", reader, with((*visit).snapshot, showTopics)},
	{"GET /topic", reader, showTopic},
	{"GET /plugins", reader, showPlugins},
	{"GET /plugin", reader, with((*visit).snapshot, showPlugin)},
	{"GET /plugin/logs", reader, showPluginLogs},
	{"POST /plugin/promote", writer, promotePlugin},
	{"POST /plugin/rollback", writer, rollBackPlugin},
	{"POST /plugin/plan", writer, setPlan},
	{"GET /plugin/try", writer, showTestRun},
	{"POST /plugin/try", writer, tryPlugin},
	{"GET /hosts", reader, with((*visit).snapshot, showHosts)},
	{"GET /memory", reader, showMemory},
	{"GET /events", reader, showEvents},
	{"GET /trace", reader, showTrace},
	{"POST /trace/search", reader, controlTrace},

	{"GET /", reader, func(*visit) error { return broker.ErrUnknownEntity.With("the console has no such page") }},
}

// with passes serve the result of load, unless that fails.
func with[T any](load func(*visit) (T, error), serve func(*visit, T) error) func(*visit) error {
	return func(v *visit) error {
		loaded, err := load(v)
		if err != nil {
			return err
		}
		return serve(v, loaded)
	}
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

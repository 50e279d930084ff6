package console

import (
	"slices"
	"strconv"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/text/timestamp"
	"parley/server/console/internal/view"
)

const transcriptPageSize = 20

type archivePage struct {
	Queues    []string // that have an archive
	Queue     string
	Dialogs   []api.ArchivedDialog
	Next      string
	HasFailed bool
}

func showArchive(v *visit, s *snapshot) (err error) {
	p := archivePage{Queue: v.Param("queue")}
	for _, q := range v.visibleQueues(s) {
		if q.Archive || q.Name == p.Queue {
			p.Queues = append(p.Queues, q.Name)
		}
	}
	if p.Queue == "" && len(p.Queues) > 0 {
		p.Queue = p.Queues[0]
	}
	req := api.ArchiveRequest{Queue: p.Queue, Service: v.Param("service"), Cursor: v.Param("from"), Max: pageSize}
	if req.Since, err = timestamp.ParseTime("since", v.Param("since"), s.at.UTC()); err == nil {
		req.Until, err = timestamp.ParseTime("until", v.Param("until"), s.at.UTC())
	}
	if err == nil && p.Queue != "" {
		p.Dialogs, p.Next, err = v.admin.ArchivedDialogs(v.ctx, req)
	}
	if broker.KindOf(err) == broker.ErrorForbidden {
		return err
	} else if err != nil { // the form stays, to correct a time or choose another queue
		v.reject(err)
		p.HasFailed = true
	}
	return v.render("archive", "conversations", "Archive", p)
}

type transcriptPage struct {
	api.Transcript
	Bodies []view.Body
}

func (v *visit) transcript() (api.Transcript, error) {
	return v.admin.Transcript(v.ctx, api.TranscriptRequest{
		Queue: v.Param("queue"), Handle: strings.TrimSpace(v.Param("handle")), Cursor: v.Param("after"), Max: transcriptPageSize,
	})
}

func showTranscript(v *visit, transcript api.Transcript) error {
	return v.render("transcript", "conversations", "Archived conversation", transcriptPage{transcript, v.bodiesOf(transcript.Messages)})
}

func (v *visit) bodiesOf(messages []api.RetainedMessage) (bodies []view.Body) {
	for _, m := range messages {
		bodies = append(bodies, view.NewBody(m.Stored.Body, v.Param("view")))
	}
	return bodies
}

// archiveURL returns the page of the conversation with that handle or id, or "" if no archive in the user's scope has it.
func (v *visit) archiveURL(handle string) string {
	s, err := v.snapshot()
	if err != nil {
		return ""
	}
	for _, q := range slices.DeleteFunc(v.visibleQueues(s), func(q *queueRow) bool { return !q.Archive }) {
		if _, err := v.admin.Transcript(v.ctx, api.TranscriptRequest{Queue: q.Name, Handle: handle, Max: 1}); err == nil {
			return v.url("archive/conversation", "queue", q.Name, "handle", handle)
		}
	}
	return ""
}

func downloadArchivedBody(v *visit, transcript api.Transcript) error {
	row, err := strconv.Atoi(v.Param("row"))
	if err != nil || row < 0 || row >= len(transcript.Messages) {
		return broker.ErrUnknownMessage.With("this page of the conversation has no such message")
	}
	return v.attach("message.bin", transcript.Messages[row].Stored.Body)
}

package console

import (
	"cmp"
	"fmt"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/server/console/internal/view"
)

// Limits of the conversation pages.
const (
	maxConversationPages = 40 // a list is read from its start for every page
	maxSideMessages      = 20
)

type conversationsPage struct {
	Queues []string // that have conversations
	Rows   []conversationRow
	Pager  pager
	Capped bool
}

// conversationRow has the initiator's side, or the only one that the filter and the user's scope leave.
type conversationRow struct {
	api.Endpoint
	Far *api.Endpoint // nil unless the list has that too
	Job *api.JobRef   // the workflow that began it
}

type conversationList struct {
	rows  []conversationRow
	index map[string]int // by conversation id
}

func (l *conversationList) add(e api.Endpoint) {
	at, isListed := l.index[e.ConversationID]
	switch {
	case !isListed:
		l.index[e.ConversationID], l.rows = len(l.rows), append(l.rows, conversationRow{Endpoint: e})
	case e.IsInitiator:
		l.rows[at] = conversationRow{Endpoint: e, Far: new(l.rows[at].Endpoint)}
	default:
		l.rows[at].Far = &e
	}
}

// addJobs leaves out a job that cannot be read, such as that of a conversation that has just been deleted.
func (v *visit) addJobs(rows []conversationRow) {
	for i := range rows {
		if row := &rows[i]; jobview.IsWorkflowService(row.ServiceName) || jobview.IsWorkflowService(row.FarServiceName) {
			dialog, _ := v.admin.Dialog(v.ctx, row.ConversationHandle, 1)
			row.Job = dialog.Job
		}
	}
}

func showConversations(v *visit, s *snapshot) error {
	var p conversationsPage
	list := conversationList{index: map[string]int{}}
	wanted := min(v.pageNumber(), maxConversationPages)*pageSize + 1
	filter := api.EndpointFilter{
		Queue: v.Param("queue"), State: v.Param("state"), Service: strings.TrimSpace(v.Param("service")), Group: v.Param("group"), Unanswered: v.Param("unanswered") != "",
	}
	isSearch := filter.IsSearch()
	if isSearch {
		found, _, err := v.admin.FindEndpoints(v.ctx, filter, "", 2*wanted) // both sides can match
		if err != nil {
			return err
		}
		for i := range found {
			list.add(found[i])
		}
	}
	for _, q := range v.visibleQueues(s) {
		if q.Open+q.Ended == 0 {
			continue
		}
		p.Queues = append(p.Queues, q.Name)
		if isOther := filter.Queue != "" && filter.Queue != q.Name; isSearch || isOther || len(list.rows) == wanted {
			continue
		}
		err := v.admin.EachEndpoint(v.ctx, q.Name, filter.State, func(e api.Endpoint) bool {
			list.add(e)
			return len(list.rows) < wanted
		})
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound {
			return err
		}
	}
	rows := list.rows[:min(len(list.rows), wanted)]
	if p.Capped = len(rows) > maxConversationPages*pageSize; p.Capped {
		rows = rows[:maxConversationPages*pageSize]
	}
	if p.Rows, p.Pager = paginate(v, rows); len(rows) == wanted || p.Capped {
		p.Pager.Total = 0 // unknown
	}
	v.addJobs(p.Rows)
	return v.render("conversations", "conversations", "Conversations", p)
}

type conversationPage struct {
	api.Dialog
	Shown    []*api.DialogSide // those in the user's scope, the initiator first
	Retained []api.RetainedMessage
	Bodies   []view.Body // of Retained
	Pager    pager

	IsArchived bool
}

func showConversation(v *visit) error {
	dialog, err := v.admin.Dialog(v.ctx, strings.TrimSpace(v.Param("handle")), maxSideMessages)
	if err == nil && dialog.Job != nil && dialog.IsInitiator && dialog.FarSide != nil { // only the service's side retains messages
		dialog, err = v.admin.Dialog(v.ctx, dialog.FarHandle, maxSideMessages)
	}
	if err != nil {
		if archived := v.archiveURL(strings.TrimSpace(v.Param("handle"))); archived != "" {
			return v.redirect(archived)
		}
		return err
	}
	p := conversationPage{Dialog: dialog, Shown: []*api.DialogSide{&dialog.DialogSide}}
	if far := dialog.FarSide; far != nil {
		if p.Shown = append(p.Shown, far); far.IsInitiator {
			p.Shown[0], p.Shown[1] = p.Shown[1], p.Shown[0]
		}
	}
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	if q := s.byName[dialog.Queue]; q != nil && q.Retention {
		retained, err := v.admin.RetainedMessages(v.ctx, dialog.ConversationHandle)
		if kind := broker.KindOf(err); err != nil && kind != broker.ErrorNotFound && kind != broker.ErrorForbidden { // this side has ended
			return err
		}
		p.Retained, p.Pager = paginate(v, retained)
		p.Bodies, p.IsArchived = v.bodiesOf(p.Retained), q.Archive && dialog.NextSend == nil
	}
	return v.render("conversation", "conversations", "Conversation", p)
}

// downloadRetainedBody names the message by its number and direction, because the rows of an open conversation move.
func downloadRetainedBody(v *visit) error {
	retained, err := v.admin.RetainedMessages(v.ctx, v.Param("handle"))
	for _, m := range retained {
		if retainedKey(m) == v.Param("message") {
			return v.attach("message.bin", m.Stored.Body)
		}
	}
	return cmp.Or[error](err, broker.ErrUnknownMessage.With("the conversation does not retain that message"))
}

func retainedKey(m api.RetainedMessage) string {
	return fmt.Sprint(m.Status, "-", m.Stored.MessageSeq, "-", m.SequenceNumber)
}

func endConversation(v *visit) error {
	code, err := v.number("code")
	if err = cmp.Or(err, v.admin.AuthorizeDialog(v.ctx, *v.user, api.PermissionOperate, v.Param("handle"))); err != nil {
		return err
	}
	endpoint, err := v.admin.Endpoint(v.ctx, v.Param("handle"))
	if err != nil {
		return err
	}
	if code == 0 {
		return broker.ErrErrorCode
	}
	ended, err := v.admin.EndDialog(v.ctx, api.EndDialogRequest{
		Handle: endpoint.ConversationHandle, ErrorCode: int(code), Description: v.Param("description"), Wait: api.DefaultGroupWait, KeepMessages: true,
	})
	if err != nil {
		return err
	}
	v.record("endDialog", endpoint.Queue, v.url("conversation", "handle", v.Param("handle")))
	notice := fmt.Sprintf("This side has ended. %s gets no error, because the conversation had already ended.", endpoint.FarServiceName)
	switch broker.State(endpoint.State) {
	case broker.StateConversing:
		notice = fmt.Sprintf("The conversation has ended. %s receives error %d.", endpoint.FarServiceName, code)
	case broker.StateStartedOutbound:
		notice = fmt.Sprintf("The conversation has ended. %s gets no error, because nothing was ever sent to it.", endpoint.FarServiceName)
	}
	if endpoint.Waiting > 0 {
		notice += " The messages that waited on this side become dead letters when " + endpoint.Queue + " next delivers."
	}
	if ended.Warning != "" {
		notice += " But " + ended.Warning + "."
	}
	back := v.returnURL()
	if _, err := v.admin.Endpoint(v.ctx, endpoint.ConversationHandle); err != nil && strings.HasPrefix(back, v.url("conversation")+"?") {
		back = cmp.Or(v.archiveURL(endpoint.ConversationHandle), v.url("conversations", "queue", endpoint.Queue))
	}
	return v.done(back, notice)
}

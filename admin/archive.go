package admin

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/model/dialogarchive"
)

const maxArchivePage = 1000

// ArchivedDialogs returns a page of a queue's ended conversations, newest first, and the cursor of the next, or "" after the last.
// A queue with archive_database needs WithHistory.
func (a *Admin) ArchivedDialogs(ctx context.Context, req api.ArchiveRequest) ([]api.ArchivedDialog, string, error) {
	queue, store, err := a.openArchive(ctx, req.Queue)
	if err != nil {
		return nil, "", err
	}
	if !req.Until.IsZero() && !req.Until.After(req.Since) {
		return nil, "", broker.ErrInvalid.With("until is not after since, so the time range is empty")
	}
	query := dialogarchive.Query{Queue: queue, Service: req.Service, Since: req.Since, Until: req.Until, Limit: archivePageSize(req.Max)}
	found, next, err := a.broker.DialogArchive().List(ctx, store, query, req.Cursor)
	return convert.All(found, func(s *dialogarchive.Summary) api.ArchivedDialog { return newArchivedDialog(queue, s) }), next, err
}

// Transcript returns an archived conversation and a page of its messages, in the order of RetainedMessages.
func (a *Admin) Transcript(ctx context.Context, req api.TranscriptRequest) (api.Transcript, error) {
	queue, store, err := a.openArchive(ctx, req.Queue)
	if err != nil {
		return api.Transcript{}, err
	}
	found, err := a.broker.DialogArchive().Read(ctx, store, queue, req.Handle, req.Cursor, archivePageSize(req.Max))
	if err != nil {
		return api.Transcript{}, err
	}
	messages := convert.All(found.Messages, newRetainedMessage)
	return api.Transcript{ArchivedDialog: newArchivedDialog(queue, &found.Summary), Messages: messages, Next: found.Next}, nil
}

func archivePageSize(wanted int) int {
	return min(cmp.Or(max(wanted, 0), api.DefaultPageSize), maxArchivePage)
}

// openArchive authorizes a read. store is nil if only Redis has the archive. Part of an audit would mislead, so a missing database is an error.
func (a *Admin) openArchive(ctx context.Context, name string) (queue string, store dialogarchive.Store, err error) {
	if err := mayRead(ctx, name); err != nil {
		return "", nil, err
	}
	q, err := a.broker.QueueSettings(ctx, name)
	if err == nil {
		store, err = a.archiveIn(q.Name, q.ArchiveDatabase)
	}
	return q.Name, store, err
}

// archiveIn returns nil for a queue without a database.
func (a *Admin) archiveIn(queue, database string) (dialogarchive.Store, error) {
	switch {
	case database == "":
		return nil, nil
	case a.histories.dialogs[database] == nil:
		return nil, broker.ErrInvalid.With("queue %q keeps its archive in database %s, and %v", queue, database, errNoDatabase)
	}
	return a.histories.dialogs[database], nil
}

func newArchivedDialog(queue string, s *dialogarchive.Summary) api.ArchivedDialog {
	return api.ArchivedDialog{
		ConversationHandle: s.Handle, ConversationID: s.ID, Queue: queue, Service: s.Service, FarService: s.FarService, Contract: s.Contract,
		CreatedTime: api.Time(s.Created), EndedTime: api.Time(s.Ended), Outcome: s.Outcome, ErrorCode: s.ErrorCode, ErrorDescription: s.ErrorDescription,
	}
}

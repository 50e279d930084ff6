package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/system/sleep"
)

// maxBulkRequestBytes bounds a record in Redis, which a full server accepts too.
const maxBulkRequestBytes = 64 << 10

var validBulkID = regexp.MustCompile(`^[A-Za-z0-9]{8,64}$`)

// bulkRecord is a bulk action as Redis stores it.
type bulkRecord struct {
	api.BulkAction
	Request json.RawMessage `json:"request"`
	Scopes  []string        `json:"scopes,omitempty"` // of who started it; they decide what all queues means
	// Paths are handled in order. It has reached this one, and of its sequence numbers this one.
	Path    string `json:"reached_path,omitempty"`
	After   int64  `json:"reached_number,omitempty"`
	Earlier int64  `json:"handled_earlier,omitempty"` // Done before Path
	// EarlierPartial is Partial.Count before Path. A resumed action that searches Path again must not count its matches twice.
	EarlierPartial int64 `json:"partial_earlier,omitempty"`
	// Created has the creation time in ms of each path that the request names by number. A recreated queue uses the same numbers again.
	Created map[string]int64 `json:"queues_created,omitempty"`
	Empty   bool             `json:"empty,omitempty"` // it began without a path, so its filter may have no end
}

// StartBulkAction stores a bulk action on dead letters or jobs, so that any client can watch, cancel or resume it. The caller must then call run, which does
// the work as the principal and actor of ctx, and returns when it has finished, somebody has cancelled it, or its own context has ended.
// If an action with req.ID exists, run only returns that action.
func (a *Admin) StartBulkAction(ctx context.Context, req api.BulkRequest) (_ api.BulkAction, run func(context.Context) api.BulkAction, _ error) {
	p := principal(ctx)
	if err := p.CheckRole(bulkPermission(actionOf(&req))); err != nil {
		return api.BulkAction{}, nil, err
	}
	r := &bulkRun{Admin: a, req: req, record: bulkRecord{Scopes: p.Scopes}}
	if err := r.prepare(ctx); err != nil {
		return api.BulkAction{}, nil, err
	}
	if req.SelectsAll() && !req.All {
		return api.BulkAction{}, nil, broker.ErrInvalid.With("without a queue or a filter, this %s covers every queue: name one, or set all to say that you mean it", actionOf(&req))
	}
	request, err := json.Marshal(r.req)
	if err != nil || len(request) > maxBulkRequestBytes {
		return api.BulkAction{}, nil, broker.ErrInvalid.With("a bulk request has at most %d KiB as JSON: name fewer dead letters, or shorten the filter", maxBulkRequestBytes>>10)
	}
	if err := r.pinQueues(ctx); err != nil {
		return api.BulkAction{}, nil, err
	}
	r.record.Request, r.record.BulkAction = request, api.BulkAction{
		ID: cmp.Or(req.ID, strings.ToLower(rand.Text()[:12])), Action: actionOf(&req), Queue: req.Queue, Total: req.Expected, Job: req.Job,
		Client: a.broker.BulkState().Actor(ctx), Errors: append([]string{}, r.record.Errors...), Sample: []api.BulkResubmitted{},
	}
	if req.Rate > 0 {
		r.record.Rate = strconv.FormatFloat(math.Round(req.Rate*1e5)/1e5, 'f', -1, 64) + "/s"
	}
	return r.claim(ctx, false)
}

func actionOf(req *api.BulkRequest) string {
	switch {
	case req.Purge:
		return "purge"
	case req.Jobs != nil:
		return req.Jobs.Action
	}
	return "resubmit"
}

// bulkPermission is needed to start, cancel or resume an action.
func bulkPermission(action string) api.Permission {
	if action == "purge" || action == api.JobsForget {
		return api.PermissionManage
	}
	return api.PermissionOperate
}

// ResumeBulkAction is StartBulkAction for the rest of an action that was cancelled or interrupted. For any other, run only returns the action.
func (a *Admin) ResumeBulkAction(ctx context.Context, id string) (_ api.BulkAction, run func(context.Context) api.BulkAction, _ error) {
	record, err := a.bulkRecord(ctx, api.PermissionOperate, id)
	if err != nil {
		return api.BulkAction{}, nil, err
	}
	if record.Status == api.BulkFinished {
		return record.BulkAction, func(context.Context) api.BulkAction { return record.BulkAction }, nil
	}
	r := &bulkRun{Admin: a, record: record}
	decoder := json.NewDecoder(strings.NewReader(string(record.Request)))
	decoder.DisallowUnknownFields() // ignoring one might cover too much
	if decoder.Decode(&r.req) != nil {
		return api.BulkAction{}, nil, broker.ErrJobElsewhere.With("bulk action %s was started by a newer version: resume it with that one", id)
	}
	if err := r.prepare(ctx); err != nil {
		return api.BulkAction{}, nil, err
	}
	if record.Empty {
		r.paths = nil
	}
	return r.claim(ctx, true)
}

// pinQueues records what the request means now, so that it cannot come to cover later dead letters.
func (r *bulkRun) pinQueues(ctx context.Context) error {
	r.record.Empty, r.record.Created = len(r.paths) == 0, map[string]int64{}
	for path := range r.req.SequenceNumbers {
		switch created, err := r.queueCreated(ctx, path); {
		case err == nil:
			r.record.Created[path] = created
		case broker.KindOf(err) != broker.ErrorNotFound: // the run reports a missing queue
			return err
		}
	}
	return nil
}

// checkSameQueue fails if the sequence numbers of the request no longer mean the same dead letters.
func (r *bulkRun) checkSameQueue(ctx context.Context, path string) error {
	created, err := r.queueCreated(ctx, path)
	if err == nil && created != r.record.Created[path] {
		return broker.ErrUnknownEntity.With("the queue was deleted and recreated after the action began, so its dead letters were left alone")
	}
	return err
}

func (a *Admin) queueCreated(ctx context.Context, path string) (ms int64, err error) {
	if _, err := a.broker.QueueNames(ctx); err != nil { // reloads the cached definitions, which may still have the deleted queue
		return 0, err
	}
	q, err := a.broker.Queue(ctx, broker.ParsePath(path).Entity)
	return q.Created.UnixMilli(), err
}

// prepare validates the request, finds its paths and authorizes each.
func (r *bulkRun) prepare(ctx context.Context) error {
	req := &r.req
	if req.Queue != "" {
		if err := mayOperate(ctx, req.Queue); err != nil {
			return err
		}
	}
	if err := cmp.Or(checkRate(req.Rate), checkBulkRequest(req)); err != nil {
		return err
	}
	switch {
	case req.Jobs != nil:
		return r.prepareJobs(ctx)
	case req.SequenceNumbers != nil:
		r.paths = slices.Sorted(maps.Keys(req.SequenceNumbers))
	case req.Job != "":
		r.paths = []string{convert.DeadLetterPath(req.Queue)}
	default:
		selected, err := r.selectDeadLetters(WithPrincipal(ctx, api.Principal{Role: api.RoleRead, Scopes: r.record.Scopes}), req.Queue, req.Filter)
		if err != nil {
			return err
		}
		r.paths, req.Filter = selected.paths, selected.filter
		if selected.incomplete != "" && len(r.record.Errors) < maxBulkErrors {
			r.record.Errors = append(r.record.Errors, selected.incomplete)
		}
	}
	for _, path := range r.paths {
		err := mayManage(ctx, path)
		if !req.Purge {
			err = r.AuthorizeResubmit(ctx, principal(ctx), path, req.SequenceNumbers[path]...)
		}
		if broker.KindOf(err) == broker.ErrorForbidden { // the run checks again when it reaches the path, and reports other errors
			return err
		}
	}
	return nil
}

func checkBulkRequest(req *api.BulkRequest) error {
	switch {
	case req.ID != "" && !validBulkID.MatchString(req.ID):
		return broker.ErrInvalid.With("the id of a bulk action must have 8 to 64 letters and digits, got %.80q", req.ID)
	case req.Rate < 0 || req.Rate > model.MaxRateCount:
		return broker.ErrInvalid.With("the rate must be 0 for no limit, or at most %d messages per second, got %v", model.MaxRateCount, req.Rate)
	case req.Purge && (req.Rate > 0 || req.Job != ""):
		return broker.ErrInvalid.With("a purge takes no rate and no resubmit job")
	case req.SequenceNumbers != nil && (len(req.SequenceNumbers) == 0 || req.Queue != "" || req.Job != "" || !req.Filter.IsZero()):
		return broker.ErrInvalid.With("sequence numbers must not be empty, or combined with a queue, a filter or a job")
	case req.Job != "" && (req.Queue == "" || !req.Filter.IsZero()):
		return broker.ErrInvalid.With("a resubmit job needs its queue, and keeps its own filter")
	}
	for path, numbers := range req.SequenceNumbers {
		if !convert.IsDeadLetterPath(path) || len(numbers) == 0 {
			return broker.ErrInvalid.With("%.300q must be a dead-letter queue with at least one sequence number", path)
		}
	}
	return nil
}

// BulkActions returns the last 50 bulk actions of the past week, newest first. A scope covers an action if it covers all that the action may touch.
func (a *Admin) BulkActions(ctx context.Context) ([]api.BulkAction, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	records, err := a.bulkRecords(ctx)
	actions := []api.BulkAction{}
	for _, record := range records {
		actions = append(actions, record.BulkAction)
	}
	slices.SortFunc(actions, func(a, b api.BulkAction) int {
		return cmp.Or(b.Began.Time().Compare(a.Began.Time()), strings.Compare(a.ID, b.ID))
	})
	return actions, err
}

// BulkAction returns one bulk action.
func (a *Admin) BulkAction(ctx context.Context, id string) (api.BulkAction, error) {
	record, err := a.bulkRecord(ctx, api.PermissionRead, id)
	return record.BulkAction, err
}

// CancelBulkAction stops a bulk action, wherever it runs. It waits up to a second for that, so the action may still be running when it returns.
func (a *Admin) CancelBulkAction(ctx context.Context, id string) (api.BulkAction, error) {
	record, err := a.bulkRecord(ctx, api.PermissionOperate, id)
	if err == nil {
		err = a.broker.BulkState().Cancel(ctx, id)
	}
	for tries := 0; err == nil && record.Status == api.BulkRunning && tries < 10; tries++ {
		if !sleep.For(ctx, 100*time.Millisecond) {
			return record.BulkAction, ctx.Err()
		}
		record, err = a.bulkRecord(ctx, api.PermissionOperate, id)
	}
	return record.BulkAction, err
}

// bulkRecord treats an action that does not exist as outside every scope.
func (a *Admin) bulkRecord(ctx context.Context, permission api.Permission, id string) (bulkRecord, error) {
	p := principal(ctx)
	if err := p.CheckRole(permission); err != nil {
		return bulkRecord{}, err
	}
	records, err := a.bulkRecords(ctx)
	switch record, found := records[id]; {
	case found && permission != api.PermissionRead:
		return record, cmp.Or(err, p.CheckRole(bulkPermission(record.Action)))
	case err != nil || found:
		return record, err
	case !p.Unscoped():
		return record, broker.ErrForbidden.With("no bulk action in the scope of token %q has the id %.80q", p.Name, id)
	}
	return bulkRecord{}, broker.ErrUnknownEntity.With("there is no bulk action %.80q; only the last 50 of the past week are kept", id).WithHint(": see parley bulk list")
}

// bulkRecords returns the actions that the principal's scope covers, by id.
func (a *Admin) bulkRecords(ctx context.Context) (map[string]bulkRecord, error) {
	stored, err := a.broker.BulkState().List(ctx)
	records := map[string]bulkRecord{}
	for id, s := range stored {
		var record bulkRecord
		if json.Unmarshal([]byte(s.Data), &record) == nil && record.inScope(principal(ctx)) {
			record.Status, record.Updated = s.Status, api.Time(s.Saved)
			records[id] = record
		}
	}
	return records, err
}

func (r *bulkRecord) inScope(p api.Principal) bool {
	var req api.BulkRequest
	switch {
	case p.Unscoped():
		return true
	case r.Queue != "":
		return p.InScope(r.Queue)
	case json.Unmarshal(r.Request, &req) == nil && req.SequenceNumbers != nil:
		return !slices.ContainsFunc(slices.Collect(maps.Keys(req.SequenceNumbers)), func(path string) bool { return !p.InScope(path) })
	}
	return len(r.Scopes) > 0 && !slices.ContainsFunc(r.Scopes, func(scope string) bool { return !slices.Contains(p.Scopes, scope) })
}

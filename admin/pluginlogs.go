package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// logPollInterval is how often a follower looks for new lines. Hosts write twice a second, whether or not there is one.
const logPollInterval = 250 * time.Millisecond

var logLineID = regexp.MustCompile(`^\d{1,18}-\d{1,18}$`)

// PluginLogs passes the lines of a plugin's log to yield, from all hosts and oldest first, until it returns false. With req.Follow it continues
// until ctx ends, also through outages of Redis. Resuming with req.After set to the last id repeats nothing, and misses only evicted lines.
func (a *Admin) PluginLogs(ctx context.Context, req api.PluginLogsRequest, yield func(api.PluginLogLine) bool) error {
	if err := a.mayReadPlugin(ctx, req.Plugin); err != nil {
		return err
	}
	levels := api.LogLevels()
	lowest := slices.Index(levels, cmp.Or(req.Level, levels[0]))
	switch {
	case lowest < 0:
		return broker.ErrInvalid.With("the level %.40q is unknown: use one of %s", req.Level, strings.Join(levels, ", "))
	case req.Last < 0:
		return broker.ErrInvalid.With("last must not be negative, got %d", req.Last)
	case req.After != "" && !logLineID.MatchString(req.After):
		return broker.ErrInvalid.With("after must be the id of a log line, such as 1767225600000-0, got %.60q", req.After)
	case req.After != "" && req.Last > 0:
		return broker.ErrInvalid.With("after and last exclude each other")
	}
	if err := a.checkPluginExists(ctx, req.Plugin); err != nil {
		return err
	}
	p := principal(ctx)
	r := logReader{store: a.broker.Activity(), logName: activity.OutputLog(req.Plugin), after: cmp.Or(req.After, "0-0"), yield: yield}
	inBatches := map[api.AttemptRef]bool{}         // the attempts at several messages that had the one of req
	r.wanted = func(l *activity.StoredLine) bool { // the plugin may have read another queue before
		if req.MessageID != "" && l.Lists(req.MessageID) {
			inBatches[l.AttemptRef] = true
		}
		isOfMessage := req.MessageID == "" || l.MessageID == req.MessageID || l.BatchSize > 0 && inBatches[l.AttemptRef]
		return p.InScope(l.Queue) && (l.Dropped > 0 || slices.Index(levels, l.Level) >= lowest && isOfMessage)
	}
	if req.MessageID != "" && (req.Last > 0 || req.After != "") { // those reads can meet a line of a batch before the one that lists its messages
		if err := r.store.Scan(ctx, r.logName, "", func(e model.ActivityEntry) bool { r.decode(e); return true }); err != nil {
			return err
		}
	}
	var err error
	if req.Last > 0 {
		err = r.readLast(ctx, req.Last)
	} else {
		err = r.readNew(ctx)
	}
	if err != nil || !req.Follow {
		return err
	}
	return r.follow(ctx)
}

// logReader reads a plugin's log from a position.
type logReader struct {
	store   activity.Store
	logName string
	after   string // the last entry that was read
	wanted  func(*activity.StoredLine) bool
	yield   func(api.PluginLogLine) bool
	stopped bool // by yield
}

func (r *logReader) decode(e model.ActivityEntry) (_ api.PluginLogLine, wanted bool) {
	var line activity.StoredLine
	err := json.Unmarshal(e.Data, &line)
	line.ID = e.ID
	return line.PluginLogLine, err == nil && r.wanted(&line)
}

// readLast yields the newest n lines that are wanted.
func (r *logReader) readLast(ctx context.Context, n int) error {
	var lines []api.PluginLogLine
	newest := ""
	err := r.store.Scan(ctx, r.logName, "", func(e model.ActivityEntry) bool {
		newest = cmp.Or(newest, e.ID)
		line, wanted := r.decode(e)
		if last := len(lines) - 1; wanted && line.Dropped > 0 && last >= 0 && lines[last].Dropped > 0 {
			lines[last].Dropped += line.Dropped // or a filter would find nothing but these
			lines[last].Text = activity.DroppedText(lines[last].Dropped)
		} else if wanted {
			lines = append(lines, line)
		}
		return len(lines) < n
	})
	r.after = cmp.Or(newest, r.after)
	for i := len(lines) - 1; i >= 0 && err == nil && !r.stopped; i-- {
		r.stopped = !r.yield(lines[i])
	}
	return err
}

func (r *logReader) readNew(ctx context.Context) error {
	return r.store.Scan(ctx, r.logName, r.after, func(e model.ActivityEntry) bool {
		r.after = e.ID
		line, wanted := r.decode(e)
		r.stopped = wanted && !r.yield(line)
		return !r.stopped
	})
}

func (r *logReader) follow(ctx context.Context) error {
	for !r.stopped && sleep.For(ctx, logPollInterval) {
		if err := r.readNew(ctx); err != nil && ctx.Err() == nil && broker.KindOf(err) != broker.ErrorUnavailable {
			return err
		}
	}
	return nil
}

package deployment

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/wake"
	"parley/internal/model"
)

// templatePlugins is the hash of the deployments of templates' plugins; see lib/deployment.lua.
const templatePlugins = "template_plugins"

// Deployments implements model.Deployments.
type Deployments struct {
	hub  *wake.Hub
	conn *conn.Client
}

// New returns the deployments of the namespace of conn.
func New(hub *wake.Hub, conn *conn.Client) *Deployments { return &Deployments{hub: hub, conn: conn} }

// Deployments implements model.Deployments.
func (ds *Deployments) Deployments(ctx context.Context) ([]model.Deployment, error) {
	stored, err := ds.conn.Redis().HGetAll(ctx, ds.conn.Keys().Key("plugins")).Result()
	if err != nil {
		return nil, ds.conn.Fault("list deployments", err)
	}
	all := make([]model.Deployment, 0, len(stored))
	for plugin, text := range stored {
		d, err := decode(record.Unescape(plugin), text)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b model.Deployment) int { return strings.Compare(a.Plugin, b.Plugin) })
	return all, nil
}

// Deployment implements model.Deployments.
func (ds *Deployments) Deployment(ctx context.Context, plugin string) (model.Deployment, error) {
	replies, err := ds.conn.PipeEach(ctx, []string{templatePlugins, "plugins"}, func(pipe redis.Pipeliner, hash string) *redis.SliceCmd {
		return pipe.HMGet(ctx, ds.conn.Keys().Key(hash), record.Escape(plugin))
	})
	if err != nil {
		return model.Deployment{}, ds.conn.Fault("read the deployment of "+plugin, err)
	}
	for _, reply := range replies {
		if text, found := reply.Val()[0].(string); found {
			return decode(plugin, text)
		}
	}
	return model.Deployment{Plugin: plugin}, nil
}

// OfTemplates returns the deployments of those templates' plugins that exist, in the order of names.
func (ds *Deployments) OfTemplates(ctx context.Context, names []string) (all []model.Deployment, err error) {
	const namesPerRead = 100
	for names := range slices.Chunk(names, namesPerRead) {
		stored, err := ds.conn.Redis().HMGet(ctx, ds.conn.Keys().Key(templatePlugins), record.EscapeAll(names)...).Result()
		if err != nil {
			return nil, ds.conn.Fault("list deployments", err)
		}
		for i, text := range conn.ToStrings(stored) {
			if text == "" {
				continue
			}
			d, err := decode(names[i], text)
			if err != nil {
				return nil, err
			}
			all = append(all, d)
		}
	}
	return all, nil
}

// decode reads what the script deploy has stored: revision|call|digests|JSON.
func decode(plugin, text string) (d model.Deployment, err error) {
	if parts := strings.SplitN(text, "|", 4); len(parts) == 4 {
		if d.Revision, err = strconv.ParseInt(parts[0], 10, 64); err == nil {
			err = json.Unmarshal([]byte(parts[3]), &d)
		}
	} else {
		err = fmt.Errorf("it has %d parts", len(parts))
	}
	if err != nil {
		return d, broker.ErrCorrupt.With("deployment of plugin %s: %v", plugin, err)
	}
	return d, nil
}

// ChangeDeployment implements model.Deployments.
func (ds *Deployments) ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error) {
	args, err := ds.ChangeArgs(ctx, &was, &to)
	if err == nil {
		err = ds.change(ctx, args, to.Plugin)
	}
	if err != nil {
		return was, err
	}
	if was.Own != nil && slices.ContainsFunc(was.Modules(), func(digest string) bool { return !slices.Contains(to.Modules(), digest) }) {
		ds.FreePayloads(ctx)
	}
	to.Revision = was.Revision + 1
	return to, nil
}

// maxTogetherBytes bounds the records that one script writes: 32 KiB for each plugin of the largest release.
const maxTogetherBytes = 16 << 20

// ChangeDeployments replaces those of read that changed has, by plugin, in one step. If any of read is stale, even one that is to stay, it changes
// nothing and returns ErrDeployedMeanwhile. Each plugin must be in read once.
func (ds *Deployments) ChangeDeployments(ctx context.Context, read []model.Deployment, changed map[string]model.Deployment) (err error) {
	var all []any
	var size int
	for _, was := range read {
		args := []any{record.Escape(was.Plugin), was.Revision, "", "", ""}
		if to, isChanged := changed[was.Plugin]; isChanged {
			if args, err = ds.ChangeArgs(ctx, &was, &to); err != nil {
				return err
			}
			size += len(args[recordArg].([]byte))
		}
		all = append(append(all, args...), "")
	}
	if size > maxTogetherBytes {
		return broker.ErrInvalid.With("the histories of these %d plugins exceed %d MiB, which is all that one release can change; split the config file", len(changed), maxTogetherBytes>>20)
	}
	return ds.change(ctx, all, slices.Sorted(maps.Keys(changed))...)
}

// Delete removes the record that was read, and the modules that nothing else uses.
func (ds *Deployments) Delete(ctx context.Context, was model.Deployment) error {
	return ds.change(ctx, ds.DeleteArgs(ctx, &was), was.Plugin)
}

// recordArg is the index of the record among ChangeArgs.
const recordArg = 4

// ChangeArgs signs to, and returns the arguments of change_deployment in lib/deployment.lua.
func (ds *Deployments) ChangeArgs(ctx context.Context, was, to *model.Deployment) ([]any, error) {
	now, err := ds.conn.TimeWithin(ctx, ds.conn.Keys().Key(""), conn.FreshClock)
	if err != nil {
		return nil, err
	}
	ds.sign(ctx, was, to, now)
	text, err := json.Marshal(to)
	if err != nil {
		return nil, broker.ErrInvalid.With("deployment of plugin %s: %v", to.Plugin, err)
	}
	args := []any{record.Escape(to.Plugin), was.Revision, ds.conn.CallNumber(), strings.Join(to.Modules(), ","), text}
	return append(args, ds.event(ctx, was, to)...), nil
}

// DeleteArgs is ChangeArgs for a deletion.
func (ds *Deployments) DeleteArgs(ctx context.Context, was *model.Deployment) []any {
	plugin := record.Escape(was.Plugin)
	return []any{plugin, was.Revision, ds.conn.CallNumber(), "", "", "type", "plugin_deleted", "queue", "", "plugin", plugin, "client", record.Escape(ds.conn.Actor(ctx))}
}

func (ds *Deployments) change(ctx context.Context, args []any, plugins ...string) error {
	reply, err := ds.conn.RepeatStrings(ctx, "deploy", ds.conn.Keys().Key("version"), append([]any{ds.conn.Now()}, args...)...)
	if err == nil {
		err = Refusal(reply, strings.Join(plugins, " or "))
	}
	if err != nil {
		return err
	}
	for _, plugin := range plugins {
		ds.Announce(ctx, plugin)
	}
	return nil
}

// Refusal returns the error in an answer of change_deployment, or nil.
func Refusal(reply []string, plugin string) error {
	switch reply[0] {
	case "MOVED":
		return broker.ErrDeployedMeanwhile.With("plugin %s", plugin)
	case "LOST":
		return broker.ErrUnknownModule.With("module %s of plugin %s is not in Redis: deploy it again", model.ShortDigest(reply[1]), plugin)
	}
	return nil
}

// Announce notifies hosts and the readers of events that a plugin's deployment has changed.
func (ds *Deployments) Announce(ctx context.Context, plugin string) {
	ds.publish(ctx, "p "+plugin)
	ds.publish(ctx, "e "+ds.conn.Keys().Key("events"))
}

// sign sets the deployment time and client of each new version, and of a return to an earlier one.
func (ds *Deployments) sign(ctx context.Context, was, d *model.Deployment, now time.Time) {
	d.History = slices.Clone(d.History)
	_, isReplaced := d.Version(was.Digest) // and not withdrawn, which leaves no trace
	for i := range d.History {
		if v := &d.History[i]; v.Time.IsZero() {
			v.Time, v.Switch = now.UTC(), nil
		} else if v.Digest == d.Digest && was.Digest != d.Digest && isReplaced {
			v.Switch = &model.Switch{Time: now.UTC(), Client: ds.conn.Actor(ctx)}
		}
		if v := &d.History[i]; v.Client == "" {
			v.Client = ds.conn.Actor(ctx)
		}
		if v := &d.History[i]; v.Promotion != nil && v.Promotion.Client == "" {
			v.Promotion = &model.Promotion{Client: ds.conn.Actor(ctx)}
		}
	}
}

// event returns the event fields for a change, or none if the same version keeps running.
func (ds *Deployments) event(ctx context.Context, was, to *model.Deployment) []any {
	by := record.Escape(ds.conn.Actor(ctx))
	switch {
	case was.Digest != to.Digest:
	case to.Own != nil && !to.Own.Deleting && (was.Own == nil || was.Own.Stamp != to.Own.Stamp):
		fields := []any{"type", "plugin_configured", "queue", "", "plugin", record.Escape(to.Plugin), "client", by}
		if to.Own.Plan != "" {
			fields = append(fields, "plan", to.Own.Plan)
		}
		return fields
	case to.GivenUp != nil && was.GivenUp == nil:
		g := to.GivenUp
		fields := []any{
			"type", "canary_given_up", "queue", "", "plugin", record.Escape(to.Plugin), "digest", g.Digest, "kept", to.Digest, "units", g.Canary.Units, "failed", g.Canary.Failed,
			"kept_units", g.Current.Units, "kept_failed", g.Current.Failed, "client", by,
		}
		if g.Reason != "" {
			fields = append(fields, "reason", record.Escape(g.Reason))
		}
		return fields
	case to.IsStaged() && was.Canary != to.Canary:
		return []any{"type", "plugin_staged", "queue", "", "plugin", record.Escape(to.Plugin), "digest", to.OnTrial(), "client", by}
	case to.OnTrial() != "" && (was.OnTrial() != to.OnTrial() || was.IsStaged() != to.IsStaged()):
		return []any{"type", "plugin_tried", "queue", "", "plugin", record.Escape(to.Plugin), "digest", to.OnTrial(), "share", to.Canary.Share, "client", by}
	default:
		return nil
	}
	e := []any{"type", "plugin_deployed", "queue", "", "plugin", record.Escape(to.Plugin), "digest", to.Digest, "client", by}
	if was.Digest != "" {
		e = append(e, "before", was.Digest)
	}
	if v, _ := to.Version(to.Digest); v.Release != "" {
		e = append(e, "release", v.Release)
	}
	if v, _ := was.Version(was.Digest); v.Release != "" {
		e = append(e, "before_release", v.Release)
	}
	return e
}

// publish sends a pub/sub notification. Losing one only causes a delay.
func (ds *Deployments) publish(ctx context.Context, hint string) {
	_ = ds.conn.Redis().Publish(ctx, ds.conn.Keys().Channel(), hint).Err()
}

// lateChanges is how many of the last changes to templates' plugins the first poll reports. A host is announced just before it watches, so
// their deploys may wait for it.
const lateChanges = 16

// WatchDeployments implements model.Deployments.
func (ds *Deployments) WatchDeployments(ctx context.Context, changed func(plugin string)) error {
	known, _ := ds.fingerprints(ctx, lateChanges) // after a failure, the first poll reports every plugin
	defer ds.hub.ListenPlugins(changed)()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ds.hub.NextPoll():
		}
		if stored, err := ds.fingerprints(ctx, 0); err == nil { // or else the next poll tries again
			for _, field := range changedFields(known, stored) {
				ds.hub.HintPlugin(record.Unescape(field))
			}
			known = stored
		}
	}
}

// recentMark begins the fingerprint of a template's plugin. Such a plugin has not changed when it leaves the list of the last changed ones.
const recentMark = "@"

// fingerprints returns a string that changes with its deployment for each plugin of a config file, and for the last changed ones of templates,
// but for the newest few.
func (ds *Deployments) fingerprints(ctx context.Context, withoutNewest int64) (map[string]string, error) {
	pipe := ds.conn.Redis().Pipeline()
	records := pipe.HGetAll(ctx, ds.conn.Keys().Key("plugins"))
	changed := pipe.ZRangeWithScores(ctx, ds.conn.Keys().Key(templatePlugins+":changed"), 0, -1-withoutNewest)
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	all := records.Val()
	for _, change := range changed.Val() {
		all[change.Member.(string)] = fmt.Sprint(recentMark, change.Score)
	}
	return all, nil
}

func changedFields(before, after map[string]string) (fields []string) {
	for field, value := range after {
		if before[field] != value {
			fields = append(fields, field)
		}
	}
	for field, value := range before {
		if _, exists := after[field]; !exists && !strings.HasPrefix(value, recentMark) {
			fields = append(fields, field)
		}
	}
	return fields
}

// TellUndeployed implements model.Deployments.
func (ds *Deployments) TellUndeployed(ctx context.Context, plugin, digest, kept, reason string) error {
	e := []any{"type", "plugin_refused", "queue", "", "plugin", record.Escape(plugin), "digest", digest, "kept", kept, "reason", record.Escape(model.Truncate(reason)), "client", record.Escape(ds.conn.ClientName())}
	return ds.conn.Fault("tell that plugin "+plugin+" was refused", ds.conn.NamespaceEvent(ctx, e...))
}

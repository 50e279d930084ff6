package deployment

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/broker/redisbroker/internal/wake"
)

// Deployments implements broker.Deployments.
type Deployments struct {
	hub  *wake.Hub
	conn *conn.Client
}

// New returns the deployments of the namespace of conn.
func New(hub *wake.Hub, conn *conn.Client) *Deployments { return &Deployments{hub: hub, conn: conn} }

// Deployments implements broker.Deployments.
func (ds *Deployments) Deployments(ctx context.Context) ([]broker.Deployment, error) {
	stored, err := ds.conn.Redis().HGetAll(ctx, ds.conn.Keys().Key("plugins")).Result()
	if err != nil {
		return nil, ds.conn.Fault("list deployments", err)
	}
	all := make([]broker.Deployment, 0, len(stored))
	for plugin, text := range stored {
		d, err := decode(record.Unescape(plugin), text)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b broker.Deployment) int { return strings.Compare(a.Plugin, b.Plugin) })
	return all, nil
}

// Deployment implements broker.Deployments.
func (ds *Deployments) Deployment(ctx context.Context, plugin string) (broker.Deployment, error) {
	text, err := ds.conn.Redis().HGet(ctx, ds.conn.Keys().Key("plugins"), record.Escape(plugin)).Result()
	if server.IsNil(err) {
		return broker.Deployment{Plugin: plugin}, nil
	}
	if err != nil {
		return broker.Deployment{}, ds.conn.Fault("read the deployment of "+plugin, err)
	}
	return decode(plugin, text)
}

// decode reads what the script deploy has stored: revision|call|digests|JSON.
func decode(plugin, text string) (d broker.Deployment, err error) {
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

// ChangeDeployment implements broker.Deployments.
func (ds *Deployments) ChangeDeployment(ctx context.Context, was, to broker.Deployment) (broker.Deployment, error) {
	now, err := ds.conn.TimeWithin(ctx, ds.conn.Keys().Key(""), conn.FreshClock)
	if err != nil {
		return was, err
	}
	ds.sign(ctx, &to, now)
	text, err := json.Marshal(to)
	if err != nil {
		return was, broker.ErrInvalid.With("deployment of plugin %s: %v", to.Plugin, err)
	}
	args := []any{ds.conn.Now(), record.Escape(to.Plugin), was.Revision, ds.conn.CallNumber(), strings.Join(to.Modules(), ","), text}
	args = append(args, ds.event(ctx, &was, &to)...)
	v, err := ds.conn.RepeatStrings(ctx, "deploy", ds.conn.Keys().Key("version"), args...)
	switch {
	case err != nil:
		return was, err
	case v[0] == "MOVED":
		return was, broker.ErrDeployedMeanwhile.With("plugin %s", to.Plugin)
	case v[0] == "LOST":
		return was, broker.ErrUnknownModule.With("module %s of plugin %s is not in Redis: deploy it again", broker.ShortDigest(v[1]), to.Plugin)
	}
	to.Revision = was.Revision + 1
	ds.publish(ctx, "p "+to.Plugin)
	ds.publish(ctx, "e "+ds.conn.Keys().Key("events"))
	return to, nil
}

// Delete removes the record that was read, and the modules that nothing else uses.
func (ds *Deployments) Delete(ctx context.Context, was broker.Deployment) error {
	plugin := record.Escape(was.Plugin)
	v, err := ds.conn.RepeatStrings(ctx, "deploy", ds.conn.Keys().Key("version"), ds.conn.Now(), plugin, was.Revision, ds.conn.CallNumber(), "", "",
		"type", "plugin_deleted", "queue", "", "plugin", plugin, "client", record.Escape(ds.conn.Actor(ctx)))
	if err != nil {
		return err
	}
	if v[0] == "MOVED" {
		return broker.ErrDeployedMeanwhile.With("plugin %s", was.Plugin)
	}
	ds.publish(ctx, "p "+was.Plugin)
	ds.publish(ctx, "e "+ds.conn.Keys().Key("events"))
	return nil
}

// sign sets the deployment time and client of each new version.
func (ds *Deployments) sign(ctx context.Context, d *broker.Deployment, now time.Time) {
	d.History = slices.Clone(d.History)
	for i := range d.History {
		if v := &d.History[i]; v.Time.IsZero() {
			v.Time = now.UTC()
		}
		if v := &d.History[i]; v.Client == "" {
			v.Client = ds.conn.Actor(ctx)
		}
		if v := &d.History[i]; v.Promotion != nil && v.Promotion.Client == "" {
			v.Promotion = &broker.Promotion{Client: ds.conn.Actor(ctx)}
		}
	}
}

// event returns the event fields for a change, or none if the same version keeps running.
func (ds *Deployments) event(ctx context.Context, was, to *broker.Deployment) []any {
	by := record.Escape(ds.conn.Actor(ctx))
	switch {
	case was.Digest != to.Digest:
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
	case was.OnTrial() != to.OnTrial() && to.OnTrial() != "":
		return []any{"type", "plugin_tried", "queue", "", "plugin", record.Escape(to.Plugin), "digest", to.OnTrial(), "share", to.Canary.Share, "client", by}
	default:
		return nil
	}
	e := []any{"type", "plugin_deployed", "queue", "", "plugin", record.Escape(to.Plugin), "digest", to.Digest, "client", by}
	if was.Digest != "" {
		e = append(e, "before", was.Digest)
	}
	return e
}

// publish sends a pub/sub notification. Losing one only causes a delay.
func (ds *Deployments) publish(ctx context.Context, hint string) {
	_ = ds.conn.Redis().Publish(ctx, ds.conn.Keys().Channel(), hint).Err()
}

// WatchDeployments implements broker.Deployments.
func (ds *Deployments) WatchDeployments(ctx context.Context, changed func(plugin string)) error {
	read := func() (map[string]string, error) {
		return ds.conn.Redis().HGetAll(ctx, ds.conn.Keys().Key("plugins")).Result()
	}
	known, _ := read() // after a failure, the first poll reports every plugin
	defer ds.hub.ListenPlugins(changed)()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ds.hub.NextPoll():
		}
		if stored, err := read(); err == nil { // or else the next poll tries again
			for _, field := range changedFields(known, stored) {
				ds.hub.HintPlugin(record.Unescape(field))
			}
			known = stored
		}
	}
}

func changedFields(before, after map[string]string) (fields []string) {
	for field, value := range after {
		if before[field] != value {
			fields = append(fields, field)
		}
	}
	for field := range before {
		if _, exists := after[field]; !exists {
			fields = append(fields, field)
		}
	}
	return fields
}

// TellUndeployed implements broker.Deployments.
func (ds *Deployments) TellUndeployed(ctx context.Context, plugin, digest, kept, reason string) error {
	e := []any{"type", "plugin_refused", "queue", "", "plugin", record.Escape(plugin), "digest", digest, "kept", kept, "reason", record.Escape(broker.Truncate(reason)), "client", record.Escape(ds.conn.ClientName())}
	return ds.conn.Fault("tell that plugin "+plugin+" was refused", ds.conn.NamespaceEvent(ctx, e...))
}

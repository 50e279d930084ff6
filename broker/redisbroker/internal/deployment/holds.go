package deployment

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// holdTime is how long a hold lasts without a pinned job. Holds and pins are in different slots, so it must cover the time between them.
const holdTime = time.Hour

const holdsPerTrip = 500

type hold struct {
	model.HeldVersion
	renewed string // in milliseconds, as stored
}

// HoldVersion implements model.Workflows.
func (ds *Deployments) HoldVersion(ctx context.Context, version model.HeldVersion) error {
	text, err := json.Marshal(version)
	if err != nil {
		return broker.ErrInvalid.With("version %s: %v", model.ShortDigest(version.Digest), err)
	}
	answer, err := ds.changeHold(ctx, version.Digest, version.Queue, "hold", string(text))
	if answer == "LOST" {
		return broker.ErrUnknownModule.With("module %s is not in Redis: deploy it again", model.ShortDigest(version.Digest))
	}
	return err
}

func (ds *Deployments) changeHold(ctx context.Context, digest, queue, action, value string) (any, error) {
	answer, err := ds.conn.Repeat(ctx, "module_hold", ds.conn.Keys().Key("version"), ds.conn.Now(), digest, record.Escape(queue), action, value)
	return answer, ds.conn.Fault(action+" a version for the workflows of "+queue, err)
}

// scanHash returns the fields of one of the namespace's hashes that match a pattern.
func (ds *Deployments) scanHash(ctx context.Context, name, pattern string) (map[string]string, error) {
	const fieldsPerCall = 1000
	return ds.conn.ScanHash(ctx, ds.conn.Keys().Key(name), pattern, fieldsPerCall)
}

// holds returns those of a template's plugin, whose name has no special character, or all for *.
func (ds *Deployments) holds(ctx context.Context, plugin string) ([]hold, error) {
	stored, err := ds.scanHash(ctx, "held", "* "+plugin)
	if err != nil {
		return nil, ds.conn.Fault("list the versions that workflows hold", err)
	}
	all := make([]hold, 0, len(stored))
	for field, value := range stored {
		digest, queue, _ := strings.Cut(field, " ")
		renewed, version, _ := strings.Cut(value, "|")
		h := hold{model.HeldVersion{Queue: record.Unescape(queue)}, renewed}
		if err := json.Unmarshal([]byte(version), &h.HeldVersion); err != nil {
			return nil, broker.ErrCorrupt.With("the hold of module %s: %v", model.ShortDigest(digest), err)
		}
		all = append(all, h)
	}
	for some := range slices.Chunk(all, holdsPerTrip) {
		if err := ds.countJobs(ctx, some); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b hold) int { return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Digest, b.Digest)) })
	return all, nil
}

func (ds *Deployments) countJobs(ctx context.Context, holds []hold) error {
	counts, err := ds.conn.PipeEach(ctx, holds, func(pipe redis.Pipeliner, h hold) *redis.SliceCmd {
		return pipe.HMGet(ctx, ds.conn.Keys().Prefix(h.Queue)+layout.KeyPins, h.Digest)
	})
	if err != nil {
		return ds.conn.Fault("count the workflows of held versions", err)
	}
	for i := range holds {
		holds[i].Jobs = record.Int(conn.ToStrings(counts[i].Val())[0])
	}
	return nil
}

// HeldVersions implements model.Workflows.
func (ds *Deployments) HeldVersions(ctx context.Context) ([]model.HeldVersion, error) {
	return ds.HeldVersionsOf(ctx, "*")
}

// HeldVersionsOf is HeldVersions for a template's plugin.
func (ds *Deployments) HeldVersionsOf(ctx context.Context, plugin string) ([]model.HeldVersion, error) {
	all, err := ds.holds(ctx, plugin)
	versions := make([]model.HeldVersion, len(all))
	for i := range all {
		versions[i] = all[i].HeldVersion
	}
	return versions, err
}

// ReleaseVersions implements model.Workflows.
func (ds *Deployments) ReleaseVersions(ctx context.Context) error {
	all, err := ds.holds(ctx, "*")
	if err != nil || len(all) == 0 {
		return err
	}
	now, err := ds.conn.TimeWithin(ctx, ds.conn.Keys().Key(""), conn.FreshClock)
	for _, h := range all {
		if err == nil && h.Jobs == 0 && now.Sub(record.Time(h.renewed)) > holdTime {
			_, err = ds.changeHold(ctx, h.Digest, h.Queue, "release", h.renewed)
		}
	}
	return err
}

// ReleaseVersionsOf ends the chosen holds of a template's plugin, however recent they are.
func (ds *Deployments) ReleaseVersionsOf(ctx context.Context, queue string, isChosen func(model.HeldVersion) bool) error {
	all, err := ds.holds(ctx, queue)
	for _, h := range all {
		if err == nil && h.Queue == queue && isChosen(h.HeldVersion) {
			_, err = ds.changeHold(ctx, h.Digest, h.Queue, "release", h.renewed)
		}
	}
	return err
}

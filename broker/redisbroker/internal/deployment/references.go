package deployment

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

const modulesPerTrip = 500

// ModuleReferences follows the versions of all plugins and workflows to their content. On a Cluster, a node can lose that while they remain.
func (ds *Deployments) ModuleReferences(ctx context.Context) ([]model.ModuleReference, error) {
	all, err := ds.listReferences(ctx)
	if err != nil {
		return nil, err
	}
	digests := map[string]bool{}
	for _, r := range all {
		digests[r.Digest] = true
	}
	suspects, err := ds.withMissingChunks(ctx, slices.Collect(maps.Keys(digests)))
	if err != nil || len(suspects) == 0 {
		return all, err
	}
	lost := map[string]bool{}
	for _, digest := range suspects {
		_, err := ds.Module(ctx, digest)
		lost[digest] = errors.Is(err, broker.ErrUnknownModule) || errors.Is(err, broker.ErrCorrupt)
		if err != nil && !lost[digest] {
			return nil, err
		}
	}
	all, err = ds.listReferences(ctx) // a deploy may have dropped a version meanwhile
	for i := range all {
		all[i].IsLost = lost[all[i].Digest]
	}
	return all, err
}

// listReferences returns them by plugin and digest.
func (ds *Deployments) listReferences(ctx context.Context) ([]model.ModuleReference, error) {
	held, err := ds.HeldVersions(ctx)
	if err != nil {
		return nil, err
	}
	found := map[string]model.ModuleReference{}
	add := func(plugin string, v model.DeployedVersion, isOfTemplate, isNeeded bool) {
		key := plugin + " " + v.Digest
		r := found[key]
		found[key] = model.ModuleReference{
			Plugin: plugin, Digest: v.Digest, Signatures: append(r.Signatures, v.Signatures...), IsOfTemplate: isOfTemplate, IsNeeded: isNeeded || r.IsNeeded,
		}
	}
	ofTemplates := map[string]bool{}
	for _, hash := range []string{"plugins", templatePlugins} {
		stored, err := ds.scanHash(ctx, hash, "*")
		if err != nil {
			return nil, ds.conn.Fault("list deployments", err)
		}
		for field, text := range stored {
			d, err := decode(record.Unescape(field), text)
			if err != nil {
				return nil, err
			}
			ofTemplates[d.Plugin] = d.Own != nil
			for _, digest := range d.Modules() {
				v, _ := d.Version(digest)
				v.Digest = digest
				add(d.Plugin, v, d.Own != nil, digest == d.Digest || digest == d.OnTrial())
			}
		}
	}
	for _, v := range held {
		if v.Jobs > 0 {
			add(v.Plugin, v.DeployedVersion, ofTemplates[v.Plugin], true)
		}
	}
	all := make([]model.ModuleReference, 0, len(found))
	for _, key := range slices.Sorted(maps.Keys(found)) {
		all = append(all, found[key])
	}
	return all, nil
}

// withMissingChunks only counts, since all modules together can have gigabytes. An upload in progress can make a module look incomplete.
func (ds *Deployments) withMissingChunks(ctx context.Context, digests []string) (suspects []string, err error) {
	payloads, err := ds.PayloadBytes(ctx)
	if err != nil {
		return nil, err
	}
	for digests := range slices.Chunk(digests, modulesPerTrip) {
		pipe := ds.conn.Redis().Pipeline()
		heads, lengths, ofPayloads := map[string]*redis.SliceCmd{}, map[string]*redis.IntCmd{}, map[string]*redis.IntCmd{}
		for _, digest := range digests {
			key := ds.conn.Keys().Key("module:" + digest)
			heads[digest], lengths[digest] = pipe.HMGet(ctx, key, "chunks"), pipe.HLen(ctx, key)
			for id := range payloads[digest] {
				ofPayloads[id] = pipe.HLen(ctx, ds.payloadKey(id))
			}
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return nil, ds.conn.Fault("check the modules", err)
		}
		for _, digest := range digests {
			const otherFields = 2 // chunks and uses
			chunks := record.Int(conn.ToStrings(heads[digest].Val())[0])
			isWhole := chunks > 0 && lengths[digest].Val() >= chunks+otherFields
			for id, bytes := range payloads[digest] {
				isWhole = isWhole && ofPayloads[id].Val()*payloadChunkBytes >= bytes
			}
			if !isWhole {
				suspects = append(suspects, digest)
			}
		}
	}
	return suspects, nil
}

// RestoreModule stores a lost module again. Without its key, its count of uses is gone too, and only a deploy can bring it back.
func (ds *Deployments) RestoreModule(ctx context.Context, code []byte) (isRestored bool, err error) {
	if h, err := ds.readHead(ctx, digestOf(code)); err != nil || !h.exists {
		return false, err
	}
	return ds.Repair(ctx, code)
}

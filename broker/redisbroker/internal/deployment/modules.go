package deployment

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/server"
)

// chunkBytes is how much of a module one call carries: Redis does nothing else meanwhile.
const chunkBytes = 512 << 10

// StoreModule implements broker.Deployments. The number of the chunks is written last: the module exists only from then on. All chunks are rewritten,
// since a stored one may be damaged.
func (ds *Deployments) StoreModule(ctx context.Context, code []byte) (digest string, err error) {
	sum := sha256.Sum256(code)
	digest = hex.EncodeToString(sum[:])
	now, err := ds.conn.Time(ctx, ds.conn.Keys().Key(""))
	if err != nil {
		return "", err
	}
	rdb, key := ds.conn.Redis(), ds.conn.Keys().Key("module:"+digest)
	// Register the upload first, so that a concurrent deployment change does not garbage-collect it.
	err = ds.conn.WithRoom(ctx, key, func() error {
		return rdb.ZAdd(ctx, ds.conn.Keys().Key("uploads"), redis.Z{Score: float64(now.UnixMilli()), Member: digest}).Err()
	})
	store := func(field string, value any) error {
		return ds.conn.WithRoom(ctx, key, func() error { return rdb.HSet(ctx, key, field, value).Err() })
	}
	chunks := 0
	for chunk := range slices.Chunk(code, chunkBytes) {
		if err == nil {
			err = store(strconv.Itoa(chunks), chunk)
		}
		chunks++
	}
	if err == nil {
		err = store("chunks", chunks)
	}
	return digest, ds.conn.Fault("store module "+broker.ShortDigest(digest), err)
}

// Module implements broker.Deployments.
func (ds *Deployments) Module(ctx context.Context, digest string) ([]byte, error) {
	rdb, key := ds.conn.Redis(), ds.conn.Keys().Key("module:"+digest)
	chunks, err := rdb.HGet(ctx, key, "chunks").Int()
	const mostReserved = 256 // chunks; the stored count may be damaged
	code := make([]byte, 0, min(max(chunks, 0), mostReserved)*chunkBytes)
	for i := 0; err == nil && i < chunks; i++ {
		var chunk []byte
		chunk, err = rdb.HGet(ctx, key, strconv.Itoa(i)).Bytes()
		code = append(code, chunk...)
	}
	if server.IsNil(err) {
		return nil, broker.ErrUnknownModule.With("module %s is not in Redis", broker.ShortDigest(digest))
	}
	if err != nil {
		return nil, ds.conn.Fault("read module "+broker.ShortDigest(digest), err)
	}
	if sum := sha256.Sum256(code); hex.EncodeToString(sum[:]) != digest {
		return nil, broker.ErrCorrupt.With("module %s has another sha256, %x: deploy it again", broker.ShortDigest(digest), sum)
	}
	return code, nil
}

package deployment

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/english"
)

// chunkBytes is how much of a module one call carries: Redis does nothing else meanwhile.
const chunkBytes = 512 << 10

const cleanupTimeout = 2 * time.Second

// StoreModule implements broker.Deployments. It evicts nothing, and removes what it has written if it fails.
func (ds *Deployments) StoreModule(ctx context.Context, code []byte) (digest string, err error) {
	sum := sha256.Sum256(code)
	u := upload{ds, hex.EncodeToString(sum[:]), code}
	if err = u.store(ctx); err != nil {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_, _ = u.step(cleanup, "abandon") // or else an upload removes it after an hour
	}
	return u.digest, err
}

// DiscardUpload removes a module that nothing uses. A concurrent deploy of it then fails, and says to deploy it again.
func (ds *Deployments) DiscardUpload(ctx context.Context, digest string) {
	_, _ = upload{ds, digest, nil}.step(ctx, "discard") // or else an upload removes it after an hour
}

// upload is a module on its way to Redis.
type upload struct {
	*Deployments
	digest string
	code   []byte
}

func (u upload) step(ctx context.Context, step string) (reply string, err error) {
	chunks := (len(u.code) + chunkBytes - 1) / chunkBytes
	v, err := u.conn.RepeatStrings(ctx, "module_upload", u.conn.Keys().Key("version"), u.conn.Now(), u.digest, step, chunks)
	if err != nil {
		return "", err
	}
	return v[0], nil
}

// store writes the number of the chunks last: the module exists only from then on. Unless it is intact, all chunks are written again.
func (u upload) store(ctx context.Context) error {
	storedChunks, err := u.step(ctx, "begin")
	if err != nil {
		return err
	}
	if _, err := u.Module(ctx, u.digest); err == nil {
		return nil
	}
	if err := u.requireRoom(ctx, int64(len(u.code))-record.Int(storedChunks)*chunkBytes); err != nil {
		return err
	}
	key := u.conn.Keys().Key("module:" + u.digest)
	for i, chunk := range slices.Collect(slices.Chunk(u.code, chunkBytes)) {
		if err := u.conn.Redis().HSet(ctx, key, strconv.Itoa(i), chunk).Err(); server.IsFull(err) {
			return u.noRoom("it became full during the upload")
		} else if err != nil {
			return u.conn.Fault("store module "+broker.ShortDigest(u.digest), err)
		}
	}
	reply, err := u.step(ctx, "finish")
	if reply == "LOST" {
		return broker.ErrUnknownModule.With("a part of module %s was removed during its upload: deploy it again", broker.ShortDigest(u.digest))
	}
	return err
}

// requireRoom rejects an upload that would fill Redis. It passes if Redis does not report its memory.
func (u upload) requireRoom(ctx context.Context, missingBytes int64) error {
	memory, known, err := u.conn.NodeMemory(ctx, u.conn.Keys().Key(""))
	if err != nil || !known || memory.Limit == 0 {
		return err
	}
	need := max(missingBytes, 0)*5/4 + int64(min(len(u.code), chunkBytes)) // the allocator rounds each chunk up, and a call needs a buffer
	if free := max(memory.Limit-memory.Used, 0); need > free {
		return u.noRoom("that takes " + english.Bytes(need) + ", and " + english.Bytes(free) + " of " + english.Bytes(memory.Limit) + " is free")
	}
	return nil
}

func (u upload) noRoom(detail string) error {
	return broker.ErrQuota.With("Redis has no room for a module of %s: %s. Nothing was stored. Raise its maxmemory, or remove what parley queue memory shows",
		english.Bytes(int64(len(u.code))), detail)
}

// UploadBytes returns the size of the modules that are being uploaded, or were uploaded and are not in use.
func (ds *Deployments) UploadBytes(ctx context.Context) (bytes int64, err error) {
	const op, mostUploads = "measure the uploads of modules", 1000
	rdb := ds.conn.Redis()
	digests, err := rdb.ZRange(ctx, ds.conn.Keys().Key("uploads"), 0, mostUploads-1).Result()
	if err != nil {
		return 0, ds.conn.Fault(op, err)
	}
	for _, digest := range digests {
		key := ds.conn.Keys().Key("module:" + digest)
		fields, fieldsErr := rdb.HMGet(ctx, key, "uses", "chunks").Result()
		chunks, chunksErr := rdb.HLen(ctx, key).Result()
		if err := cmp.Or(fieldsErr, chunksErr); err != nil {
			return 0, ds.conn.Fault(op, err)
		}
		switch isUsed, isComplete := fields[0] != nil, fields[1] != nil; {
		case isUsed:
		case isComplete && chunks > 1:
			last := rdb.HGet(ctx, key, strconv.FormatInt(chunks-2, 10)).Val() // an estimate can do without it
			bytes += (chunks-2)*chunkBytes + int64(len(last))
		default:
			bytes += chunks * chunkBytes
		}
	}
	return bytes, nil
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

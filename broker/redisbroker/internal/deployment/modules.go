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
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/text/english"
)

// chunkBytes is how much of a module one call carries: Redis does nothing else meanwhile.
const chunkBytes = 512 << 10

const cleanupTimeout = 2 * time.Second

// StoreModule implements model.Deployments. It evicts nothing, and removes what it has written if it fails.
func (ds *Deployments) StoreModule(ctx context.Context, code []byte) (digest string, err error) {
	u := ds.newUpload(code)
	return u.digest, u.run(ctx)
}

// DiscardUpload removes a module that nothing uses. A concurrent deploy of it then fails, and says to deploy it again.
func (ds *Deployments) DiscardUpload(ctx context.Context, digest string) {
	_, _ = upload{Deployments: ds, digest: digest}.step(ctx, "discard", 0, nil) // or else it goes after an hour
	ds.FreePayloads(ctx)
}

// upload is a module on its way to Redis.
type upload struct {
	*Deployments
	digest  string
	code    []byte
	mayPack bool
	current string // the digest of the plugin's version, whose base a delta would use
}

func (ds *Deployments) newUpload(code []byte) upload {
	return upload{Deployments: ds, digest: digestOf(code), code: code}
}

func digestOf(code []byte) string {
	sum := sha256.Sum256(code)
	return hex.EncodeToString(sum[:])
}

func (u upload) step(ctx context.Context, step string, chunks int, firstChunk []byte) (reply string, err error) {
	v, err := u.conn.RepeatStrings(ctx, "module_upload", u.conn.Keys().Key("version"), u.conn.Now(), u.digest, step, chunks, firstChunk)
	if err != nil {
		return "", err
	}
	return v[0], nil
}

func (u upload) run(ctx context.Context) error {
	err := u.store(ctx)
	if err != nil {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_, _ = u.step(cleanup, "abandon", 0, nil) // or else it goes after an hour
		_, _ = u.collect(cleanup)
	}
	return err
}

// store writes all of the module again, unless it is intact.
func (u upload) store(ctx context.Context) error {
	storedChunks, err := u.step(ctx, "begin", 0, nil)
	if err != nil {
		return err
	}
	h, isStored, err := u.inspect(ctx)
	switch {
	case isStored || err != nil:
		return err
	case u.mayPack:
		return u.writePacked(ctx, h.exists)
	}
	return u.writePlain(ctx, h, record.Int(storedChunks))
}

// inspect reports whether the module is stored intact.
func (u upload) inspect(ctx context.Context) (h head, isStored bool, err error) {
	h, err = u.readHead(ctx, u.digest)
	if err != nil {
		return h, false, err
	}
	_, unreadable := u.read(ctx, u.digest, h)
	return h, unreadable == nil, nil
}

// writePlain writes the number of the chunks last: the module exists only from then on. A pointer stays until then too.
func (u upload) writePlain(ctx context.Context, h head, storedChunks int64) error {
	chunks, first, lastWritten := slices.Collect(slices.Chunk(u.code, chunkBytes)), 0, []byte{}
	if _, isPacked := h.pointer(); isPacked {
		first, lastWritten, storedChunks = 1, u.code[:min(len(u.code), chunkBytes)], storedChunks-1
	}
	if err := u.requireRoom(ctx, u.conn.Keys().Key(""), int64(len(u.code))-storedChunks*chunkBytes, chunkBytes); err != nil {
		return err
	}
	if err := u.writeChunks(ctx, u.conn.Keys().Key("module:"+u.digest), chunks, first); err != nil {
		return err
	}
	reply, err := u.step(ctx, "finish", len(chunks), lastWritten)
	if reply == "LOST" {
		return u.errPartRemoved()
	}
	return err
}

func (u upload) writeChunks(ctx context.Context, key string, chunks [][]byte, first int) error {
	for i := first; i < len(chunks); i++ {
		if err := u.conn.Redis().HSet(ctx, key, strconv.Itoa(i), chunks[i]).Err(); server.IsFull(err) {
			return u.noRoom("it became full during the upload")
		} else if err != nil {
			return u.conn.Fault("store module "+model.ShortDigest(u.digest), err)
		}
	}
	return nil
}

func (u upload) errPartRemoved() error {
	return broker.ErrUnknownModule.With("a part of module %s was removed during its upload: deploy it again", model.ShortDigest(u.digest))
}

// requireRoom rejects an upload that would fill the node of a key. It passes if Redis does not report its memory.
func (u upload) requireRoom(ctx context.Context, key string, missingBytes int64, bytesPerCall int) error {
	memory, known, err := u.conn.NodeMemory(ctx, key)
	if err != nil || !known || memory.Limit == 0 {
		return err
	}
	need := max(missingBytes, 0)*5/4 + int64(min(len(u.code), bytesPerCall)) // the allocator rounds each chunk up, and a call needs a buffer
	if free := max(memory.Limit-memory.Used, 0); need > free {
		return u.noRoom("that takes " + english.Bytes(need) + ", and " + english.Bytes(free) + " of " + english.Bytes(memory.Limit) + " is free")
	}
	return nil
}

func (u upload) noRoom(detail string) error {
	return broker.ErrQuota.With("Redis has no room for a module of %s: %s. Nothing was stored. Raise its maxmemory, or remove what parley queue memory shows",
		english.Bytes(int64(len(u.code))), detail)
}

// UploadBytes returns the size of the modules that are being uploaded, or were uploaded and never deployed.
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

// head is what one atomic read shows of a module.
type head struct {
	exists     bool
	chunks     int
	firstChunk string
}

func (h head) pointer() (p pointer, isPacked bool) {
	if ids := pointerText.FindStringSubmatch(h.firstChunk); ids != nil && h.chunks == 1 {
		return pointer{ids[1], ids[2]}, true
	}
	return p, false
}

func (ds *Deployments) readHead(ctx context.Context, digest string) (head, error) {
	fields, err := ds.conn.Redis().HMGet(ctx, ds.conn.Keys().Key("module:"+digest), "chunks", "0").Result()
	if err != nil {
		return head{}, ds.conn.Fault("read module "+model.ShortDigest(digest), err)
	}
	texts := conn.ToStrings(fields)
	return head{fields[0] != nil, int(record.Int(texts[0])), texts[1]}, nil
}

// Module implements model.Deployments. It reads both layouts.
func (ds *Deployments) Module(ctx context.Context, digest string) ([]byte, error) {
	h, err := ds.readHead(ctx, digest)
	if err != nil {
		return nil, err
	}
	code, err := ds.read(ctx, digest, h)
	if err != nil {
		if now, failed := ds.readHead(ctx, digest); failed == nil && now != h { // a deploy has stored it again meanwhile
			return ds.read(ctx, digest, now)
		}
	}
	return code, err
}

func (ds *Deployments) read(ctx context.Context, digest string, h head) (code []byte, err error) {
	if p, isPacked := h.pointer(); isPacked && digestOf([]byte(h.firstChunk)) != digest { // or else that text is the module itself
		code, err = ds.unpack(ctx, digest, p)
	} else {
		code, err = ds.readPlain(ctx, digest, h)
	}
	if err != nil {
		return nil, err
	}
	if found := digestOf(code); found != digest {
		return nil, broker.ErrCorrupt.With("module %s has another sha256, %s: deploy it again", model.ShortDigest(digest), found)
	}
	return code, nil
}

func (ds *Deployments) readPlain(ctx context.Context, digest string, h head) ([]byte, error) {
	const mostReserved = 256 // chunks; the stored count may be damaged
	code := append(make([]byte, 0, min(max(h.chunks, 0), mostReserved)*chunkBytes), h.firstChunk...)
	code, err := ds.appendChunks(ctx, code, ds.conn.Keys().Key("module:"+digest), 1, h.chunks)
	if !h.exists || server.IsNil(err) {
		return nil, broker.ErrUnknownModule.With("module %s is not in Redis", model.ShortDigest(digest))
	}
	return code, ds.conn.Fault("read module "+model.ShortDigest(digest), err)
}

func (ds *Deployments) appendChunks(ctx context.Context, to []byte, key string, first, end int) ([]byte, error) {
	for i := first; i < end; i++ {
		chunk, err := ds.conn.Redis().HGet(ctx, key, strconv.Itoa(i)).Bytes()
		if err != nil {
			return nil, err
		}
		to = append(to, chunk...)
	}
	return to, nil
}

package test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// archiveDesk has the queue and service "desk", with an archive.
type archiveDesk struct {
	historyDesk
	broker  *redisbroker.Broker
	archive dialogarchive.Store
}

const inDatabase = "archive_database: shop"

func newArchiveDesk(t testing.TB, server *pgtest.Server, settings string, options ...redistest.Option) archiveDesk {
	d := archiveDesk{historyDesk: newHistoryDesk(t, server, "", options...)}
	d.broker = inclient.Store(d.client)
	db := must(postgres.Open(d.broker, postgres.Options{Name: "shop", URL: d.pg.URL, Namespace: d.client.Namespace()}))
	t.Cleanup(db.Close)
	d.archive = db.DialogArchive()
	d.configureArchive(settings)
	return d
}

func (d *archiveDesk) configureArchive(settings string) {
	d.config = fmt.Sprintf(`host: {lease: 1s}
databases: [{name: shop, url: 'file:%s', horizon: 2s}]
queues: [{name: desk, retention: on, archive: on, compression: zstd, %s}, {name: far, compression: zstd}]
services: [{name: desk, queue: desk}, {name: far, queue: far, contracts: [DEFAULT]}]
`, writeURL(d, d.pg.URL), settings)
	d.apply(d.config)
}

func (d archiveDesk) converse(bodies ...string) (handle string) {
	handle = must(d.broker.Begin(d.ctx, broker.Dialog{From: "desk", To: "far"})).Handle
	for _, body := range bodies {
		must(d.broker.SendOn(d.ctx, handle, broker.Outgoing{Body: []byte(body)}))
	}
	return handle
}

func (d archiveDesk) end(handle string) string {
	check(d.broker.End(d.ctx, handle, model.Ending{Code: 9, Text: "größe"}, time.Minute))
	return handle
}

func (d archiveDesk) movePage(store dialogarchive.Store) (hasMore bool, err error) {
	return d.broker.DialogArchive().MovePage(d.ctx, store, new(must(d.broker.QueueSettings(d.ctx, "desk"))), "test", 0)
}

func (d archiveDesk) bodies(handle string, pageSize int) (bodies []string) {
	for req := (api.TranscriptRequest{Queue: "desk", Handle: handle, Max: pageSize}); ; {
		page := must(d.admin.Transcript(d.ctx, req))
		for _, m := range page.Messages {
			bodies = append(bodies, string(m.Stored.Body))
		}
		if req.Cursor = page.Next; page.Next == "" {
			return bodies
		}
	}
}

func (d archiveDesk) list(req api.ArchiveRequest) (handles []string) {
	for req.Queue = "desk"; ; {
		page, next, err := d.admin.ArchivedDialogs(d.ctx, req)
		check(err)
		for _, c := range page {
			handles = append(handles, c.ConversationHandle)
		}
		if req.Cursor = next; next == "" {
			return handles
		}
	}
}

func (d archiveDesk) key(name string) string { return "{" + d.client.Namespace() + "/desk}:" + name }

func (d archiveDesk) awaitMove() {
	d.Helper()
	redis := d.server.Client(d)
	redistest.Eventually(d, "the move", func() bool {
		return must(redis.XLen(d.ctx, d.key("archive")).Result())+must(redis.Exists(d.ctx, d.key("archive:order")).Result()) == 0
	})
}

func (d archiveDesk) movedMessages() string {
	return pgtest.Exec(d, d.pg.OwnerURL, "SELECT count(*) FROM parley.archived_messages")
}

// lostCommit loses the answer to each Save and Confirm.
type lostCommit struct{ dialogarchive.Store }

func (s lostCommit) Save(ctx context.Context, queue string, c []dialogarchive.Conversation, m []dialogarchive.Message) error {
	check(s.Store.Save(ctx, queue, c, m))
	return errors.New("no answer")
}

func (lostCommit) Confirm(context.Context, string, []dialogarchive.Conversation, []dialogarchive.Message) (bool, error) {
	return false, errors.New("no answer")
}

func TestDialogArchive(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := pgtest.Start(t)
	run := func(name, settings string, test func(d archiveDesk), options ...redistest.Option) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newArchiveDesk(t, server, settings, options...))
		})
	}

	run("reads are the same at each stage of the move", inDatabase, func(d archiveDesk) {
		want := []string{"", "\x00\xff", strings.Repeat("compressed ", 500), "same", "same"}
		for i := range 700 {
			want = append(want, fmt.Sprint(i))
		}
		d.end(d.converse())
		long := d.end(d.converse(want...))
		d.end(d.converse("last"))
		all := d.list(api.ArchiveRequest{})
		d.equal("conversations", len(all), 3)
		summary := func() api.ArchivedDialog {
			return must(d.admin.Transcript(d.ctx, api.TranscriptRequest{Queue: "desk", Handle: long})).ArchivedDialog
		}
		first := summary()
		read := func() {
			d.equal("the messages", d.bodies(long, 150), want)
			d.equal("the summary", string(must(json.Marshal(summary()))), string(must(json.Marshal(first))))
			d.equal("the list", d.list(api.ArchiveRequest{Service: "desk", Max: 1}), all)
			d.equal("by time", append(d.list(api.ArchiveRequest{Since: first.EndedTime.Time()}), d.list(api.ArchiveRequest{Until: first.EndedTime.Time()})...), all)
			d.equal("of another service", len(d.list(api.ArchiveRequest{Service: "far"})), 0)
		}
		for hasMore := true; hasMore; hasMore = must(d.movePage(d.archive)) {
			read()
			_, err := d.movePage(lostCommit{d.archive})
			d.says("a lost commit", err, "no answer")
			read()
		}
		d.awaitMove()
		read()
		d.equal("rows", d.movedMessages(), len(want)+1)
		_, _, err := admin.New(d.client).ArchivedDialogs(d.ctx, api.ArchiveRequest{Queue: "desk"})
		d.says("without the database", err, "-f FILE")
	})

	run("a conversation that ends again after a loss is there once", inDatabase, func(d archiveDesk) {
		handle := d.converse("a", "b")
		written := d.server.Written(d)
		must(d.broker.SendOn(d.ctx, handle, broker.Outgoing{Body: []byte("lost by Redis")}))
		d.end(handle)
		must(d.movePage(d.archive))
		d.server.Lose(d, written)
		redistest.Eventually(d, "the second END", func() bool { return d.broker.End(d.ctx, handle, model.Ending{}, 0) == nil })
		for range 2 {
			d.equal("the messages", d.bodies(handle, 0), "[a b lost by Redis]")
			d.equal("conversations", len(d.list(api.ArchiveRequest{})), 1)
			must(d.movePage(d.archive))
		}
	}, redistest.Persistent())

	run("a full Redis evicts nothing, warns, and still moves", inDatabase, func(d archiveDesk) {
		handle := d.end(d.converse("a"))
		must(d.movePage(d.archive)) // the database is claimed
		second := d.end(d.converse("b"))
		check(d.server.Client(d).ConfigSet(d.ctx, "maxmemory", "1").Err())
		must(d.broker.Maintain(d.ctx))
		check(d.broker.DialogArchive().Run(d.ctx))
		d.says("the health", must(d.admin.Queue(d.ctx, "desk")).HealthDetail, "Redis is full")
		d.equal("the messages", append(d.bodies(handle, 0), d.bodies(second, 0)...), "[a b]")
		must(d.movePage(d.archive))
		d.awaitMove()
		d.equal("rows", d.movedMessages(), 2)
	})

	run("it outlasts a purge and its queue", inDatabase, func(d archiveDesk) {
		handle := d.end(d.converse("a"))
		check(d.broker.Remove(d.ctx, broker.Ref{Kind: broker.KindService, Name: "desk"}))
		must(d.broker.Purge(d.ctx, "desk"))
		d.says("a deletion before the move", d.broker.DeleteQueue(d.ctx, "desk"), "not yet in database shop")
		must(d.movePage(d.archive))
		check(d.broker.DeleteQueue(d.ctx, "desk"))
		d.apply(d.config)
		d.equal("the messages", d.bodies(handle, 0), "[a]")
	})

	run("a host moves it once the tables are there", inDatabase, func(d archiveDesk) {
		pgtest.Exec(d, d.pg.OwnerURL, "DROP TABLE parley.archived_messages, parley.archived_conversations CASCADE")
		handle := d.end(d.converse("a"))
		_, err := d.movePage(d.archive)
		d.says("the move", err, "the dialog archive")
		d.says("a host's start", parley.NewServer(d.client, parley.ServerOptions{Logger: quiet, Config: d.config}).Start(d.ctx), "no tables for the dialog archive")
		must(postgres.MigrateWithHistory(d.ctx, d.pg.OwnerURL, d.client.Namespace(), d.pg.Name, false))
		d.serve()
		d.awaitMove()
		d.equal("the messages", d.bodies(handle, 0), "[a]")
	})

	run("a host expires it", "archive_retention: 1s", func(d archiveDesk) {
		d.end(d.converse("a"))
		d.serve()
		d.awaitMove()
		d.equal("rows in the database", d.movedMessages(), 0)
	})

	run("an export has it", "", func(d archiveDesk) {
		indexed := d.end(d.converse("a"))
		d.list(api.ArchiveRequest{})
		unindexed := d.end(d.converse("b"))
		var file bytes.Buffer
		must(d.broker.Export(d.ctx, &file, nil))
		target := redistest.Start(d).URL()
		must(redisbroker.Import(d.ctx, redisbroker.Options{URL: target, Namespace: d.client.Namespace()}, &file, redisbroker.ImportOptions{}))
		d.admin = admin.New(openAt(d, target))
		d.equal("the messages", append(d.bodies(indexed, 0), d.bodies(unindexed, 0)...), "[a b]")
	})
}

package test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// stockDesk runs workflows on the queue "in", which reserve in a dialog with the service Stock and then wait for the signal "paid".
type stockDesk struct{ historyDesk }

const stockEntities = `name: stock
message_types: [{name: reserve}, {name: answer}]
contracts: [{name: Reservation, messages: {reserve: initiator, answer: target}}]
services: [{name: Stock, queue: stock, contracts: [Reservation]}]
queues: [{name: in, retention: on, archive: on, jobs: {%s}}, {name: stock, retention: on, archive: on, %s}]
`

// onEachServer runs a test on one Redis, a Cluster and the embedded server. dump returns all keys, or "" on the embedded server.
func onEachServer(t *testing.T, test func(t *testing.T, c *parley.Client, dump func() string)) {
	t.Run("one server", func(t *testing.T) {
		t.Parallel()
		server := redistest.Borrow(t)
		test(t, openAt(t, server.URL()), func() string { return redistest.Dump(t, server.Client(t), "*") })
	})
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		c := must(parley.OpenEmbedded(t.Context(), parley.Options{}))
		t.Cleanup(func() { _ = c.Close() })
		test(t, c, func() string { return "" })
	})
	t.Run("Cluster", func(t *testing.T) {
		t.Parallel()
		cluster := redistest.StartCluster(t)
		nodes := redis.NewClusterClient(&redis.ClusterOptions{Addrs: cluster.Addrs()})
		t.Cleanup(func() { _ = nodes.Close() })
		test(t, openAt(t, clusterURL(cluster)), func() string { return redistest.Dump(t, nodes, "*") })
	})
}

func deskOn(t *testing.T, c *parley.Client, config string) historyDesk {
	d := historyDesk{jobDesk: jobDesk{TB: t, ctx: context.Background(), client: c, admin: admin.New(c)}, config: config}
	d.apply(config)
	return d
}

func (d stockDesk) serve() (stop func()) {
	s := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet, Config: d.config})
	s.Handle("in", parley.Workflow(func(w *flow.Workflow, customer string) (string, error) {
		if _, err := w.Dialog("stock", "Stock", flow.DialogOptions{Contract: "Reservation"}).Request("reserve", customer, flow.Forever); err != nil {
			return "", err
		}
		_, err := flow.Signal[any](w, "paid", flow.Forever)
		return "thanks, " + customer, err
	}))
	s.Handle("stock", parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		if m.Type != "reserve" {
			return nil
		}
		return m.Reply(parley.Outgoing{Type: "answer", Body: m.Body})
	}))
	check(s.Start(d.ctx))
	stop = func() { _ = s.Shutdown(context.Background()) }
	d.Cleanup(stop)
	return stop
}

func (d stockDesk) order(id, customer string) api.JobRef {
	ref := d.start(orderOf(id, customer, `"`+customer+`"`))
	redistest.Eventually(d, id+" awaits its payment", func() bool { return strings.Contains(must(d.client.Job(d.ctx, ref)).WaitsFor, "paid") })
	return ref
}

// pay returns when both sides of the job's dialog have ended.
func (d stockDesk) pay(ref api.JobRef) {
	open := must(inclient.Store(d.client).Queue(d.ctx, "stock")).Open
	must(d.admin.SignalJob(d.ctx, ref, api.Signal{Name: "paid"}))
	redistest.Eventually(d, ref.ID+" ends", func() bool {
		return must(d.client.Job(d.ctx, ref)).Status.Done() && must(inclient.Store(d.client).Queue(d.ctx, "stock")).Open < open
	})
}

func (d historyDesk) forgetAll(ctx context.Context, jobs api.BulkJobsRequest) api.BulkAction {
	jobs.Action = api.JobsForget
	_, run, err := d.admin.StartBulkAction(ctx, api.BulkRequest{Jobs: &jobs})
	check(err)
	return run(ctx)
}

func (d historyDesk) archived(queue string) int {
	found, _, err := d.admin.ArchivedDialogs(d.ctx, api.ArchiveRequest{Queue: queue})
	check(err)
	return len(found)
}

func (d historyDesk) lacks(what, text, name string) {
	d.Helper()
	for line := range strings.Lines(text) {
		if lower := strings.ToLower(line); strings.Contains(lower, name) || strings.Contains(lower, hex.EncodeToString([]byte(name))) {
			d.Errorf("%s still has %s: %.400s", what, name, line)
		}
	}
}

func outcomeOf(a api.BulkAction) string {
	return fmt.Sprintf("%s: %d erased, %d rejected, %d conversations", a.Status, a.Done, a.Rejected, a.Conversations)
}

func TestACustomerIsErasedFromRedis(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, dump func() string) {
		d := stockDesk{deskOn(t, c, fmt.Sprintf(stockEntities, "", ""))}
		stop := d.serve()
		for i, customer := range []string{"lovelace", "babbage", "lovelace"} {
			d.pay(d.order(fmt.Sprint("o-", i), customer))
		}
		waiting := d.order("o-3", "lovelace")

		operator := admin.WithPrincipal(d.ctx, api.Principal{Name: "op", Role: api.RoleOperate})
		_, _, err := d.admin.StartBulkAction(operator, api.BulkRequest{Jobs: &api.BulkJobsRequest{Action: api.JobsForget, Words: "lovelace"}})
		d.equal("the role operate is denied", errors.Is(err, broker.ErrForbidden), true)
		for _, words := range []string{"", " \t"} {
			_, _, err = d.admin.StartBulkAction(d.ctx, api.BulkRequest{Jobs: &api.BulkJobsRequest{Action: api.JobsForget, Words: words}})
			d.equal("a search without words is rejected", errors.Is(err, broker.ErrInvalid), true)
		}
		for _, variant := range []api.BulkJobsRequest{{Words: "lovelace"}, {Words: "  LoveLace\n"}, {Filter: where("customer = 'lovelace'")}} {
			variant.Action = api.JobsForget
			preview := must(d.admin.PreviewBulkJobs(d.ctx, "", variant))
			d.equal(fmt.Sprint("the preview of ", variant), fmt.Sprint(preview.Eligible, preview.Matched), "2 3")
		}
		narrow := admin.WithPrincipal(d.ctx, api.Principal{Name: "narrow", Role: api.RoleManage, Scopes: []string{"in"}})
		denied := d.forgetAll(narrow, api.BulkJobsRequest{Words: "lovelace", Filter: api.JobFilter{IDPrefix: "o-0"}})
		d.equal("a job whose dialog is out of scope stays", outcomeOf(denied), "finished: 0 erased, 1 rejected, 0 conversations")
		d.equal("the denial names the other queue", strings.Contains(fmt.Sprint(denied.Errors), "stock"), false)

		first := d.forgetAll(d.ctx, api.BulkJobsRequest{Words: "lovelace"})
		d.equal("with an unfinished job", fmt.Sprint(first.Done, first.Rejected), "2 1")
		d.says("its error", first.Errors, `job "o-3" is waiting`)
		d.says("what remains", first.Left, "plugin logs")
		d.says("what a search does not read", first.Left, "past the first 16 KiB")
		d.pay(waiting)
		d.equal("the rest", outcomeOf(d.forgetAll(d.ctx, api.BulkJobsRequest{Filter: where("customer = 'lovelace'")})), "finished: 1 erased, 0 rejected, 2 conversations")
		d.equal("the other customer", fmt.Sprint(d.find("", api.JobFilter{}), d.archived("in"), d.archived("stock")), "[o-1] 1 1")
		stop()
		d.lacks("Redis", dump(), "lovelace")
		d.equal("the audit", must(inclient.Store(c).Audit(d.ctx)).Differences, "[]")
	})
}

func TestACustomerIsErasedFromTheDatabase(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	d := stockDesk{newHistoryDesk(t, pgtest.Start(t), briefly)}
	d.config = fmt.Sprintf("databases: [{name: shop, url: 'file:%s', horizon: 2s}]\nhost: {lease: 1s}\n"+stockEntities, writeURL(d, d.pg.URL), briefly, inDatabase)
	d.apply(d.config)
	stop := d.serve()
	for _, id := range []string{"o-1", "o-1", "o-2"} { // the first two jobs share an id
		ref := d.order(id, "lovelace")
		d.pay(ref)
		d.awaitEviction(ref)
	}
	d.pay(d.order("o-3", "babbage"))
	d.pay(d.order("o-4", "lovelace"))
	tables := func() (text string) {
		const names = "SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'parley'"
		for table := range strings.FieldsSeq(pgtest.Exec(d, d.pg.OwnerURL, names)) {
			text += pgtest.Exec(d, d.pg.OwnerURL, "SELECT coalesce(string_agg(t::text, chr(10)), '') FROM parley."+table+" t") + "\n"
		}
		return text
	}
	redistest.Eventually(t, "the copy", func() bool { return strings.Contains(tables(), hex.EncodeToString([]byte("babbage"))) })

	_, err := admin.New(d.client).PreviewBulkJobs(d.ctx, "", api.BulkJobsRequest{Action: api.JobsForget, Words: "lovelace"})
	d.says("without the database", err, "-f FILE")
	d.equal("the dialogs of both jobs with an id", len(must(d.admin.ForgetJob(d.ctx, api.JobRef{Queue: "in", ID: "o-1"})).Conversations), 4)
	d.equal("the others", outcomeOf(d.forgetAll(d.ctx, api.BulkJobsRequest{Words: "lovelace"})), "finished: 2 erased, 0 rejected, 4 conversations")
	d.equal("the other customer", fmt.Sprint(d.find("", api.JobFilter{}), d.archived("stock")), "[o-3] 1")
	stop()
	d.lacks("Redis", redistest.Dump(t, d.server.Client(t), "*"), "lovelace")
	d.lacks("the database", tables(), "lovelace")
}

func TestAConversationIsErasedByItself(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, dump func() string) {
		d := archiveDesk{broker: inclient.Store(c), historyDesk: deskOn(t, c, `queues: [{name: desk, retention: on, archive: on}, {name: far, retention: on, archive: on}]
services: [{name: desk, queue: desk}, {name: far, queue: far, contracts: [DEFAULT]}]`)}
		d.serve() // for transmission on a Cluster
		kept := d.end(d.converse("babbage"))
		for _, spell := range []func(broker.Endpoint) string{
			func(e broker.Endpoint) string { return e.Handle },
			func(e broker.Endpoint) string { return strings.ToUpper(e.Handle) },
			func(e broker.Endpoint) string { return e.FarHandle },
			func(e broker.Endpoint) string { return e.ConversationID },
		} {
			e := must(d.broker.Endpoint(d.ctx, d.converse("lovelace", "lovelace again")))
			redistest.Eventually(t, "the far side", func() bool {
				far, _ := d.broker.Endpoint(d.ctx, e.FarHandle)
				return far.Waiting == 2
			})
			_, err := d.admin.ForgetDialog(d.ctx, spell(e))
			d.equal("an open one is rejected", errors.Is(err, broker.ErrConversationState), true)
			d.end(e.Handle)
			half := must(d.admin.ForgetDialog(d.ctx, spell(e)))
			d.equal("the side that has ended", half.Handles, []string{e.Handle})
			d.says("the other side", half.Left, e.FarHandle+` on queue "far" has not ended`)
			check(d.broker.End(d.ctx, e.FarHandle, model.Ending{}, time.Minute))
			d.equal("the other side, once it has ended", must(d.admin.ForgetDialog(d.ctx, spell(e))), api.ForgottenDialog{Handles: []string{e.FarHandle}})
			_, err = d.admin.ForgetDialog(d.ctx, spell(e))
			d.equal("a repeat finds nothing", errors.Is(err, broker.ErrUnknownConversation), true)
		}
		d.equal("the archive", fmt.Sprint(d.list(api.ArchiveRequest{}), d.bodies(kept, 10)), fmt.Sprint([]string{kept}, []string{"babbage"}))
		must(c.Receive(d.ctx, api.ReceiveRequest{Path: "far", Max: 100})) // unread messages stay until a receiver passes them
		d.lacks("Redis", dump(), "lovelace")
	})
}

// erasingFirst erases between a host's read of a page and its write.
type erasingFirst struct {
	dialogarchive.Store
	erase func()
}

func (s erasingFirst) Save(ctx context.Context, queue string, c []dialogarchive.Conversation, m []dialogarchive.Message) error {
	s.erase()
	return s.Store.Save(ctx, queue, c, m)
}

func TestNoCopyBringsBackAnErasedConversation(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	d := newArchiveDesk(t, pgtest.Start(t), inDatabase)
	handle := d.end(d.converse("lovelace"))
	must(d.movePage(erasingFirst{d.archive, func() { must(d.admin.ForgetDialog(d.ctx, handle)) }}))
	d.equal("after a copy that was under way", fmt.Sprint(d.movedMessages(), d.list(api.ArchiveRequest{})), "0[]")

	// This is also the state after a failover of Redis has undone its part.
	handle = d.end(d.converse("lovelace"))
	check(d.archive.Forget(d.ctx, "desk", handle))
	must(d.movePage(d.archive))
	d.awaitMove()
	_, err := d.admin.Transcript(d.ctx, api.TranscriptRequest{Queue: "desk", Handle: handle})
	d.equal("after an interrupted erasure", fmt.Sprint(d.movedMessages(), errors.Is(err, broker.ErrUnknownConversation)), "0true")

	handle = d.end(d.converse("lovelace"))
	pgtest.Exec(d, d.pg.OwnerURL, "DROP FUNCTION parley.history_archive_forget")
	_, err = d.admin.ForgetDialog(d.ctx, handle)
	d.says("with the tables of 0.8", err, "database migrate")
	must(postgres.MigrateWithHistory(d.ctx, d.pg.OwnerURL, d.client.Namespace(), d.pg.Name, false))
	d.equal("after the migration", must(d.admin.ForgetDialog(d.ctx, handle)).Handles, []string{handle})
}

func TestForgettingAWorkflowNamesTheDialogsFromBeforeItsRestart(t *testing.T) {
	t.Parallel()
	d := stockDesk{deskOn(t, openOwnRedis(t), fmt.Sprintf(stockEntities, "", ""))}
	s := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet, Config: d.config})
	s.Handle("in", parley.Workflow(func(w *flow.Workflow, rounds int) (string, error) {
		if rounds == 2 {
			if _, err := w.Dialog("stock", "Stock", flow.DialogOptions{Contract: "Reservation"}).Request("reserve", "lovelace", flow.Forever); err != nil {
				return "", err
			}
		}
		if rounds > 0 {
			return "", w.Restart(rounds - 1)
		}
		return "done", nil
	}))
	s.Handle("stock", parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		if m.Type != "reserve" {
			return nil
		}
		return m.Reply(parley.Outgoing{Type: "answer"})
	}))
	check(s.Start(d.ctx))
	defer func() { _ = s.Shutdown(context.Background()) }()
	for rounds, heldDialog := range map[string]bool{"1": false, "2": true} {
		ref := d.start(orderOf("o-"+rounds, "lovelace", rounds))
		redistest.Eventually(t, ref.ID+" completes", func() bool { return must(d.client.Job(d.ctx, ref)).Status == broker.JobCompleted })
		left := fmt.Sprint(must(d.admin.ForgetJob(d.ctx, ref)).Left)
		d.equal(left, strings.Count(left, "held dialogs before it restarted") == 1, heldDialog)
	}
}

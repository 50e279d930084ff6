package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model/convert"
	"parley/internal/server/authorized"
	"parley/internal/testkit/redistest"
)

func TestARotatedTokenKeepsItsJobs(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, dump func() string) {
		d := deskOn(t, c, "queues: [{name: in, jobs: {}}]")
		authenticate := func(secret string) (api.Principal, error) { return admin.New(c).Authenticate(d.ctx, secret) } // without a cache
		start := func(secret, id string) api.Job {
			ctx := admin.WithPrincipal(d.ctx, must(authenticate(secret)))
			return must(authorized.New(d.admin).StartJobWith(ctx, "in", api.SendOptions{IdempotencyKey: id}, parley.Outgoing{MessageID: id}))
		}
		rotate := func(req api.RotateTokenRequest) api.CreatedToken {
			req.Name = "web"
			return must(d.admin.RotateToken(d.ctx, req))
		}
		first := must(d.admin.CreateToken(d.ctx, api.CreateTokenRequest{Name: "web", Role: api.RoleSend, Scopes: []string{"in"}, TTL: 48 * time.Hour}))
		d.equal("used before its use", !must(d.admin.Tokens(d.ctx))[0].LastUsedTime.Time().IsZero(), false)
		job := start(first.Secret, "a")

		second := rotate(api.RotateTokenRequest{Overlap: time.Hour})
		third := rotate(api.RotateTokenRequest{Overlap: 2 * time.Hour})
		d.equal("the life of the new secret", third.ExpiresAt.Time().Sub(third.OldSecretExpiresAt.Time()), 46*time.Hour)
		d.equal("the old secret was used", !third.OldSecretLastUsedTime.Time().IsZero(), true)
		for _, token := range []api.CreatedToken{first, second, third} {
			p := must(authenticate(token.Secret))
			d.equal("its scope and job", fmt.Sprint(p.Scopes, must(d.admin.Job(admin.WithPrincipal(d.ctx, p), job.JobRef)).ID), "[in]a")
			d.equal("a repeat with its idempotency key", start(token.Secret, "a").UID, job.UID)
		}

		brief := rotate(api.RotateTokenRequest{TTL: new(time.Millisecond)})
		for _, token := range []api.CreatedToken{first, second, third} {
			_, err := authenticate(token.Secret)
			d.equal("an old secret after a rotation without overlap", errors.Is(err, broker.ErrUnauthenticated), true)
		}
		redistest.Eventually(t, "the expiry", func() bool { return must(d.admin.Tokens(d.ctx))[0].Status == "expired" })
		last := rotate(api.RotateTokenRequest{Overlap: time.Hour, TTL: new(time.Duration(0))})
		_, err := authenticate(brief.Secret)
		d.equal("an expired secret gets no overlap", errors.Is(err, broker.ErrUnauthenticated), true)
		must(d.admin.SignalJob(admin.WithPrincipal(d.ctx, must(authenticate(last.Secret))), job.JobRef, api.Signal{Name: "go"}))

		start(last.Secret, "b")
		must(d.admin.CancelJob(d.ctx, start(last.Secret, "ended").JobRef))
		d.start(parley.Outgoing{MessageID: "of nobody"})
		d.equal("the jobs that a revocation cuts off", must(d.admin.RevokeTokenAndCountJobs(d.ctx, "web")).UnfinishedJobs, 2)
		d.equal("its uses are left", strings.Contains(dump(), "tokens:used"), false)
		_, err = d.admin.RotateToken(d.ctx, api.RotateTokenRequest{Name: "web"})
		d.equal("a revoked token is unknown", errors.Is(err, broker.ErrUnknownToken), true)
	})
}

func TestAnOverlapEnds(t *testing.T) {
	d := historyDesk{jobDesk: newJobDesk(t, "[{name: in}]")}
	old := must(d.admin.CreateToken(d.ctx, api.CreateTokenRequest{Name: "web", Role: api.RoleRead})).Secret
	stream, cancel := d.admin.WhileAuthenticated(d.ctx, old)
	defer cancel()
	must(d.admin.RotateToken(d.ctx, api.RotateTokenRequest{Name: "web", Overlap: 50 * time.Millisecond}))
	redistest.Eventually(t, "the end of the old secret's stream", func() bool { return stream.Err() != nil })
	_, err := d.admin.Authenticate(d.ctx, old)
	d.says("the old secret", err, "was rotated")
}

func TestAContractGainsATypeForItsOpenDialogs(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, _ func() string) {
		before := fmt.Sprintf(stockEntities, "", "")
		d := stockDesk{deskOn(t, c, before)}
		d.serve()
		d.pay(d.order("ended", "ada"))
		waiting := []api.JobRef{d.order("a", "ada"), d.order("b", "bob")}
		definitions := func(text string) broker.Definitions {
			return must(must(config.Parse("test", []byte(text))).Definitions(func(string) bool { return false }))
		}
		withTypes := func(messages string) string {
			return strings.NewReplacer("{name: answer}", "{name: answer}, {name: late}", "{reserve: initiator, answer: target}", messages).Replace(before)
		}
		for _, messages := range []string{"{reserve: initiator, answer: target, late: target}", "{late: target, 'answer': target, reserve: initiator,}"} {
			d.says("the plan", must(d.admin.PreviewApply(d.ctx, definitions(withTypes(messages)))),
				"{alter contract Reservation messages.late none → target; affects 2 open dialogs and 2 unfinished jobs}")
		}
		renamed := definitions(strings.Replace(before, "name: in,", "name: orders,", 1))
		d.says("the plan of a rename", must(d.admin.PreviewApply(d.ctx, renamed)), "--prune removes it; affects 2 open dialogs and 2 unfinished jobs")
		for _, messages := range []string{"{reserve: initiator, late: target}", "{reserve: initiator, answer: any}"} {
			_, err := inclient.Store(c).Apply(d.ctx, definitions(withTypes(messages)), false)
			d.equal(messages+" is rejected", errors.Is(err, broker.ErrImmutable), true)
			d.says("its error", err, "keep answer: target")
		}

		var handle string
		check(d.admin.EachEndpoint(d.ctx, "stock", "CO", func(e api.Endpoint) bool { handle = e.ConversationHandle; return false }))
		_, err := inclient.Store(c).SendOn(d.ctx, handle, broker.Outgoing{Type: "late"})
		d.equal("the type is unknown at first", errors.Is(err, broker.ErrTypeNotInContract), true)
		d.apply(withTypes("{reserve: initiator, answer: target, late: target}"))
		must(inclient.Store(c).SendOn(d.ctx, handle, broker.Outgoing{Type: "late"}))

		_, err = inclient.Store(c).Apply(d.ctx, definitions(before), false)
		d.equal("an apply of the earlier file is rejected", errors.Is(err, broker.ErrImmutable), true)
		d.serve() // a host still starts with it
		must(inclient.Store(c).SendOn(d.ctx, handle, broker.Outgoing{Type: "late"}))
		for _, ref := range waiting {
			d.pay(ref)
			d.equal("the job", must(c.Job(d.ctx, ref)).Status, broker.JobCompleted)
		}
	})
}

func TestAClientWithoutNotificationsLearnsOfANewType(t *testing.T) {
	d := historyDesk{jobDesk: newJobDesk(t, "[{name: web}, {name: stock}]")}
	const entities = `message_types: [{name: a}, {name: b}]
services: [{name: Web, queue: web}, {name: Stock, queue: stock, contracts: [C]}]
contracts: [{name: C, messages: {a: initiator%s}}]`
	d.apply(fmt.Sprintf(entities, ""))
	other := inclient.Store(openAt(t, d.server.URL()))
	handle := must(other.Begin(d.ctx, broker.Dialog{From: "Web", To: "Stock", Contract: "C"})).Handle
	must(other.SendOn(d.ctx, handle, broker.Outgoing{Type: "a"}))
	d.apply(fmt.Sprintf(entities, ", b: any"))
	must(other.SendOn(d.ctx, handle, broker.Outgoing{Type: "b"}))
}

// endsWhen is a context that counts as cancelled while isOver holds.
type endsWhen struct {
	context.Context
	isOver func() bool
}

func (c endsWhen) Done() <-chan struct{} {
	done := make(chan struct{})
	if c.isOver() {
		close(done)
	}
	return done
}

func (c endsWhen) Err() error {
	if c.isOver() {
		return context.Canceled
	}
	return nil
}

func TestDeadLettersMoveToAnotherQueue(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, c *parley.Client, _ func() string) {
		d := deskOn(t, c, "queues: [{name: in, jobs: {}}, {name: to, jobs: {}}, {name: plain}, {name: sessions, requires_session: on}]\ntopics: [{name: news}]")
		deadLetter := func(id string) int64 {
			m := orderOf(id, "ada", `"lamp"`)
			m.Type, m.Priority = "receipt", 8
			must(c.StartJobWith(d.ctx, "in", api.SendOptions{JobOwner: "web"}, m))
			received := d.receive()
			check(c.DeadLetter(d.ctx, received, "UnknownMessageType", ""))
			return received.SequenceNumber
		}
		move := func(path, to string, seq int64) error {
			results, err := d.admin.Resubmit(d.ctx, api.ResubmitRequest{Path: path, To: to, SequenceNumbers: []int64{seq}})
			if err != nil {
				return err
			}
			return results[0].Err
		}
		for i, path := range []string{"in", "in/$DeadLetterQueue", "in/$deadletterqueue"} {
			id := fmt.Sprint("job-", i)
			seq := deadLetter(id)
			check(move(path, "to", seq))
			job := must(c.Job(d.ctx, api.JobRef{Queue: "to", ID: id})).Stored
			d.equal("the new job", fmt.Sprintf("%s %s %d %s %s %s", job.Status, job.Owner, job.Priority, job.Input.Type, job.Input.Properties["customer"], job.Input.Body),
				`queued web 8 receipt ada "lamp"`)
			d.equal("a repeat finds nothing", errors.Is(move(path, "to", seq), broker.ErrUnknownMessage), true)
		}

		seq := deadLetter("job-0")
		d.says("an id that is in use there", move("in", "to", seq), "duplicate")
		d.equal("an unknown queue", errors.Is(move("in", "absent", seq), broker.ErrUnknownEntity), true)
		d.says("a topic without subscriptions", move("in", "news", seq), "is a topic")
		d.equal("a queue that rejects it", errors.Is(move("in", "sessions", seq), broker.ErrNoSession), true)
		for _, p := range []api.Principal{{Role: api.RoleOperate}, {Role: api.RoleManage, Scopes: []string{"in"}}, {Role: api.RoleManage, Scopes: []string{"plain"}}} {
			_, err := d.admin.Resubmit(admin.WithPrincipal(d.ctx, p), api.ResubmitRequest{Path: "in", To: "plain", SequenceNumbers: []int64{seq}})
			d.equal(fmt.Sprint(p, " is denied"), errors.Is(err, broker.ErrForbidden), true)
		}
		sent := endsWhen{d.ctx, func() bool { return must(inclient.Store(c).Queue(d.ctx, "plain")).Counts.Ready > 0 }}
		_, err := d.admin.Resubmit(sent, api.ResubmitRequest{Path: "in", To: "plain", SequenceNumbers: []int64{seq}})
		d.equal("a move that is interrupted after its send", errors.Is(err, context.Canceled), true)
		check(move("in", "plain", seq))
		d.equal("the counts", fmt.Sprint(must(inclient.Store(c).Queue(d.ctx, "in")).Counts.DeadLetter, must(inclient.Store(c).Queue(d.ctx, "plain")).Counts.Ready), "0 1")
		d.equal("the audit", must(inclient.Store(c).Audit(d.ctx)).Differences, "[]")
	})
}

func TestWhatBelongsToAWorkflowDoesNotMove(t *testing.T) {
	t.Parallel()
	d := stockDesk{deskOn(t, openOwnRedis(t), fmt.Sprintf(stockEntities, "", "}, {name: to"))}
	stop := d.serve()
	d.pay(d.order("ended", "ada"))
	waiting := d.order("waiting", "ada")
	must(d.client.SendWith(d.ctx, "in", api.SendOptions{AsSignal: "paid"}, parley.Outgoing{MessageID: "ended", Body: []byte("1"), TTL: time.Millisecond}))
	transfers := broker.FormatTransferDeadLetterPath("in")
	redistest.Eventually(t, "the late signal", func() bool { return len(must(inclient.Store(d.client).List(d.ctx, transfers, 0, 1))) == 1 })
	stop()
	must(d.admin.SignalJob(d.ctx, waiting, api.Signal{Name: "paid"}))
	must(d.admin.DeadLetterMessage(d.ctx, api.DeadLetterMessageRequest{Path: "in", SequenceNumber: must(d.client.Job(d.ctx, waiting)).Stored.SequenceNumber}))
	for path, why := range map[string]string{transfers: "it is a signal", convert.DeadLetterPath("in"): "its workflow has begun"} {
		seq := must(inclient.Store(d.client).List(d.ctx, path, 0, 1))[0].SequenceNumber
		d.says(path, must(d.admin.Resubmit(d.ctx, api.ResubmitRequest{Path: path, To: "to", SequenceNumbers: []int64{seq}}))[0].Err, why)
	}
}

func TestADeadLetterStaysWhenRedisLosesItsMovedCopy(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t, redistest.Persistent())
	c := openAt(t, server.URL())
	d := deskOn(t, c, "queues: [{name: in}, {name: to}]")
	seq := must(inclient.Store(c).Send(d.ctx, "in", parley.Outgoing{MessageID: "m"}))[0].SequenceNumber
	must(d.admin.DeadLetterMessage(d.ctx, api.DeadLetterMessageRequest{Path: "in", SequenceNumber: seq}))
	counts := func() string {
		return fmt.Sprint(must(inclient.Store(c).Queue(d.ctx, "in")).Counts.DeadLetter, must(inclient.Store(c).Queue(d.ctx, "to")).Counts.Ready)
	}
	beforeTheMove := server.Written(t)
	var watching sync.Mutex
	hasLost := false
	losesTheCopy := endsWhen{d.ctx, func() bool {
		watching.Lock()
		defer watching.Unlock()
		if !hasLost && counts() == "1 1" {
			hasLost = true
			server.Lose(t, beforeTheMove)
		}
		return false
	}}
	move := api.ResubmitRequest{Path: "in", To: "to", SequenceNumbers: []int64{seq}}
	_, err := d.admin.Resubmit(losesTheCopy, move)
	d.equal("the dead letter and its copy after the loss", counts(), "1 0")
	d.says("the move", err, "restarted or failed over")
	check(must(d.admin.Resubmit(d.ctx, move))[0].Err)
	d.equal("after a repeat", counts(), "0 1")
}

package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/clienttest"
)

// With the feature templates, tenants are created, changed and deleted beside the other work. All use the same message ids, and answer into one queue.
const (
	answers       = "answers" // as in testdata/tenant
	router        = "router"  // has sends waiting for the tenant that leaves
	leavingTenant = "tenant-leaving"

	askTenant    verb = "ask the tenant"
	strandSend   verb = "leave a send waiting for"
	rotateSecret verb = "rotate the secret of"
)

var tenants = []string{"tenant-a", "tenant-b", leavingTenant}

func (p *plan) addTemplate(sections map[string][]any, at site) {
	d := newDice(p.seed, "templates")
	queue := map[string]any{"retry": map[string]any{"initial": usualBackoff.String()}, "max_delivery_count": usualDeliveryLimit}
	if d.chance(40) {
		queue["jobs"] = map[string]any{"retention": "1s"}
	}
	if d.chance(30) {
		queue["on_full_target"] = "dead_letter"
	}
	shared := map[string]any{"name": answers, "requires_duplicate_detection": d.chance(50)}
	routing := map[string]any{"name": router}
	if p.has["durable-failover"] {
		queue["durable"], shared["durable"], routing["durable"] = 1, 1, 1
	}
	sections["queues"] = append(sections["queues"], shared, routing)
	template := map[string]any{
		"name": "tenant-*", "queue": queue, "capabilities": []string{"queue:" + answers}, "secret_key": "file:" + at.keyFile,
		"instances": pick(d, "pooled", "warm"), "max_queue_readers": d.between(1, 4),
	}
	if p.has["plans"] {
		p.addPlans(template)
	}
	sections["plugin_templates"] = []any{template}
	if p.has["crowd"] {
		p.addCrowd(sections)
	}
	if p.has["crowd"] && queue["jobs"] == nil {
		template["top"], template["batch_wait"] = pick(d, 3, 100), pick(d, "300ms", "5s")
	}
}

func (w *world) admin() *admin.Admin { return admin.New(clienttest.Of(w.broker)) }

func (w *world) startTenants(actors *sync.WaitGroup) {
	for _, name := range tenants {
		if w.has["templates"] {
			w.spawn(actors, func() { w.runTenant(name) })
		}
	}
	if w.has["crowd"] {
		w.spawn(actors, w.runCrowd)
	}
}

func (w *world) runTenant(name string) {
	d, secretBytes := newDice(w.seed, name), 10
	plans := newDice(w.seed, "plans of "+name)
	w.deployTenant(name, 0)
	for i := 0; i < 12 && w.sleep(millis(d.between(0, activeMillis/6))); i++ {
		switch {
		case d.chance(15):
			w.deployTenant(name, d.IntN(2))
		case d.chance(20):
			secretBytes++
			w.rotateTenantSecret(name, secretBytes)
		case name == leavingTenant && d.chance(30):
			w.strandSends(name, i)
			w.deleteTenant(name)
			w.deployTenant(name, 0)
		}
		if w.has["plans"] && plans.chance(35) {
			w.changePlan(name, pick(plans, "", "free", "pro"))
		}
		w.askTenant(name, strconv.Itoa(i), millis(pick(d, 0, 0, 300)))
	}
}

// deployTenant also finishes a deletion that Redis has lost half of.
func (w *world) deployTenant(name string, version int) {
	code, err := os.ReadFile(w.tools.module(tenantModule))
	w.must(err)
	code = append(code, 0, 2, 1, byte('a'+version)) // a custom section
	w.insist("deploy "+name, func() error {
		result, err := w.admin().DeployPlugin(w.ctx, api.DeployRequest{Plugin: name, Module: code, Wait: 10 * time.Second}, nil)
		if name == leavingTenant && errors.Is(err, broker.ErrInUse) {
			_ = w.admin().DeletePlugin(w.ctx, name) // the next try tells
		}
		if err == nil && result.Incomplete != "" {
			return errors.New(result.Incomplete)
		}
		return err
	})
}

// strandSends turns a tenant's queue OFF, and has the router commit sends to it. Its successor must get none of them.
func (w *world) strandSends(name string, round int) {
	if w.broker.SetStatus(w.ctx, name, broker.QueueOff) != nil {
		return
	}
	_, _ = w.broker.Send(w.ctx, router, broker.Outgoing{}) // a fault leaves nothing to receive
	held, _ := w.broker.Receive(w.ctx, router, model.ReceiveOptions{Max: 1})
	for _, d := range held {
		commit, subjects := model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}, []string{}
		for i := range 3 {
			id := fmt.Sprint("stranded-", round, "-", i)
			commit.Effects = append(commit.Effects, model.Effect{Kind: model.EffectSendTo, Queue: name, Message: broker.Outgoing{MessageID: id}})
			subjects = append(subjects, name+":"+id)
		}
		_ = w.record(strandSend, func() error {
			_, err := w.broker.Settle(w.ctx, router, d.Token, commit)
			return err
		}, subjects...)
	}
}

func (w *world) deleteTenant(name string) {
	w.insist("delete "+name, func() error {
		if err := w.admin().DeletePlugin(w.ctx, name); !errors.Is(err, broker.ErrUnknownEntity) {
			return err
		}
		return nil
	})
}

// rotateTenantSecret records only a rotation that says that it is complete.
func (w *world) rotateTenantSecret(name string, bytes int) {
	begin, req := time.Now(), api.PluginValuesRequest{Plugin: name, Secrets: map[string]*string{"TOKEN": new(strings.Repeat("s", bytes))}, Wait: 10 * time.Second}
	if values, err := w.admin().SetPluginValues(w.ctx, req); err == nil && values.Incomplete == "" {
		w.history.add(event{verb: rotateSecret, subject: name, begin: begin, detail: strconv.Itoa(bytes)})
	}
}

func (w *world) askTenant(name, id string, delay time.Duration) {
	_ = w.record(askTenant, func() error {
		_, err := w.broker.Send(w.ctx, name, broker.Outgoing{MessageID: id, Delay: delay})
		return err
	}, name+":"+id)
}

// checkTenants follows a run that has settled, and deletes the tenants.
func (w *world) checkTenants() []string {
	if !w.has["templates"] {
		return nil
	}
	if problems := w.checkCrowd(); len(problems) > 0 {
		return problems
	}
	for _, name := range tenants {
		if len(w.every(lostWrites)) > 0 { // that may have been its first deploy
			w.deployTenant(name, 0)
		}
		w.askTenant(name, "last", 0)
	}
	for _, check := range []func() ([]string, error){w.checkAnswers, w.checkPlans, w.checkUsage} {
		if problems := w.eventually(check); len(problems) > 0 {
			return problems
		}
	}
	for _, name := range tenants {
		w.deleteTenant(name)
	}
	for _, path := range []string{answers, router, broker.FormatTransferDeadLetterPath(router)} {
		w.mustPurge(path)
	}
	return w.eventually(w.tenantLeftovers)
}

func (w *world) checkAnswers() (problems []string, err error) {
	found, err := w.broker.Peek(w.ctx, answers, 0, 250)
	byID := map[string][]broker.Message{}
	for _, m := range found {
		if byID[m.MessageID] = append(byID[m.MessageID], m); !strings.HasPrefix(m.MessageID, m.Properties[model.PropertyPlugin]+":") {
			problems = append(problems, fmt.Sprintf("rule 1: the answer %q names the plugin %q", m.MessageID, m.Properties[model.PropertyPlugin]))
		}
	}
	for _, e := range w.every(strandSend) { // a commit without an answer may come after the deletion, and a loss may undo that
		if len(byID[e.subject]) > 0 && e.detail == "" && !w.excused(lostCall.onlyIf(len(w.every(lostWrites)) > 0), e.subject) {
			problems = append(problems, fmt.Sprintf("rule 1: %s waited for a deleted plugin, and has reached its successor", e.subject))
		}
	}
	for _, e := range w.every(askTenant) {
		tenant, _, _ := strings.Cut(e.subject, ":")
		got := byID[e.subject]
		mayBeDeleted := tenant == leavingTenant && !strings.HasSuffix(e.subject, "last")
		switch {
		case len(got) > 1, len(got) == 1 && w.certaintyOf(&e) == never && !w.overlapsLoss(&e):
			problems = append(problems, fmt.Sprintf("rule 1: %s was %s, and has %d answers", e.subject, e.answer, len(got)))
		case len(got) == 0 && e.answer != rejected && !w.excused(deletedQueue.onlyIf(mayBeDeleted), e.subject) && !w.excused(w.doubtOf(&e), e.subject):
			problems = append(problems, fmt.Sprintf("rule 4: %s has no answer", e.subject))
		case len(got) == 1 && tenant != leavingTenant && w.hadOldSecret(tenant, &e, &got[0]):
			problems = append(problems, fmt.Sprintf("%s was sent after a rotation, and had the old secret of %s bytes", e.subject, got[0].Body))
		}
	}
	return problems, err
}

// hadOldSecret relies on each secret being longer than the last.
func (w *world) hadOldSecret(tenant string, asked *event, answer *broker.Message) bool {
	had, _ := strconv.Atoi(string(answer.Body))
	return slices.ContainsFunc(w.find(rotateSecret, tenant), func(rotation event) bool {
		set, _ := strconv.Atoi(rotation.detail)
		return rotation.end.Before(asked.begin) && had < set && !w.excused(lostCall.onlyIf(w.overlapsLoss(&rotation)), asked.subject)
	})
}

func (w *world) tenantLeftovers() (problems []string, err error) {
	for _, node := range w.nodes {
		c := node.Client(w.t)
		keys, err := c.Keys(w.ctx, "*tenant-*").Result()
		payloads, payloadsErr := c.Keys(w.ctx, "*}:payload").Result()
		if err := errors.Join(err, payloadsErr, c.Close()); err != nil {
			return nil, err
		}
		if !w.has["faults"] && !w.has["small-memory"] { // what a failed upload leaves goes only after an hour
			keys = append(keys, payloads...)
		}
		for _, key := range slices.DeleteFunc(keys, func(key string) bool { return strings.Contains(key, router+"}:tx:") }) { // an empty stream stays
			problems = append(problems, fmt.Sprintf("rule 5: the key %q of a deleted plugin is left", key))
		}
	}
	return problems, nil
}

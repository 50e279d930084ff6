package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const (
	deployVersion verb = "deploy version B on"
	awaitedSwitch verb = "wait for the hosts to switch"
)

// switchTimeout is how long the operator gives the hosts to load a version. A fault may keep them from it.
const switchTimeout = 12 * time.Second

func (p *plan) pluginOf(q *entity) string { return pluginName(slices.Index(p.entities, q)) }

// deploymentChange returns the deployment that replaces the stored one.
type deploymentChange func(model.Deployment) (model.Deployment, error)

func (w *world) changeDeployment(v verb, q *entity, change deploymentChange) error {
	return w.record(v, func() error {
		was, err := w.broker.Deployment(w.ctx, w.pluginOf(q))
		if err != nil {
			return err
		}
		next, err := change(was)
		if err != nil {
			return err
		}
		if w.has["lose-notifications"] {
			defer w.proxy.DropNotifications()()
			defer w.sleep(200 * time.Millisecond) // they reach the proxy on other connections than the answer
		}
		_, err = w.broker.ChangeDeployment(w.ctx, was, next)
		return err
	}, q.name)
}

func (w *world) deployB(q *entity) error {
	code, err := os.ReadFile(w.tools.module(q.variant("B")))
	w.must(err)
	return w.changeDeployment(deployVersion, q, func(was model.Deployment) (model.Deployment, error) {
		digest, err := w.broker.StoreModule(w.ctx, code)
		if w.has["canary"] {
			return was.Try(model.DeployedVersion{Digest: digest}, pick(newDice(w.seed, "share"), 0.5, 0.9)), err
		}
		return was.Deploy(model.DeployedVersion{Digest: digest}), err
	})
}

func (w *world) deploy(o operation) {
	if w.has["revert-config"] {
		w.insist("deploy version B", func() error { return w.deployB(o.queue) }) // a full Redis rejects it
		w.awaitSource(o.queue, "A", "B")
		w.awaitSwitch(o.queue)
		w.reloadSource(o.queue, "B")
		w.sleep(time.Second + millis(o.millis))
		w.reloadSource(o.queue, "A")
		return
	}
	if w.has[projectRelease] {
		w.release(o)
		return
	}
	var others sync.WaitGroup
	defer others.Wait()
	if q := w.messageCanary(); q != nil {
		w.spawn(&others, func() { w.rollOut(q, o) })
	}
	w.rollOut(o.queue, o)
}

// messageCanary returns the queue of messages or plain jobs that gets a canary too, or nil. The TypeScript plugin has no second version.
func (p *plan) messageCanary() *entity {
	queues := p.handled(messageQueue | jobQueue)
	if !p.has["canary"] || p.has["typescript"] || len(queues) == 0 {
		return nil
	}
	return pick(newDice(p.seed, "canary queue"), queues...)
}

// rollOut leaves its errors in the history. restoreService repeats a deploy that workflows may depend on.
func (w *world) rollOut(q *entity, o operation) {
	if !w.has["roll-back"] && !w.has["canary"] {
		w.finishRollout(q, "A", func() { _ = w.deployB(q) })
		return
	}
	_ = w.deployB(q)
	w.awaitSwitch(q)
	w.sleep(time.Second + millis(o.millis))
	w.awaitDetour(q)
	w.finishRollout(q, "B", func() {
		if w.has["roll-back"] {
			_ = w.changeDeployment("roll back", q, w.withdraw)
		} else {
			_ = w.changeDeployment("promote the canary of", q, model.Deployment.Promote)
		}
	})
}

func (p *plan) withdraw(was model.Deployment) (model.Deployment, error) {
	if was.OnTrial() != "" && newDice(p.seed, "abort").chance(50) {
		return was.GiveUp(&model.Trial{}), nil // as a host does
	}
	return was.RollBack("")
}

// finishRollout makes the last change. With held-rollout the queue delivers nothing meanwhile, so that the children of the parents that were started
// for the latest version still wait afterwards, however slowly the hosts switch.
func (w *world) finishRollout(q *entity, latest string, change func()) {
	if w.has["held-rollout"] && slices.Contains(w.deployedWorkflows(), q) {
		w.awaitEvent(startedPrices, latest, switchTimeout)
		_ = w.setStatus(q, broker.QueueReceiveDisabled)
		defer func() { _ = w.setStatus(q, broker.QueueActive) }()
	}
	change()
	w.awaitSwitch(q)
	if w.has["job-upgrade"] && q.is(workflowQueue) {
		w.upgradeJobs(q)
	}
	w.recoverDetours(q)
}

func (w *world) upgradeJobs(q *entity, more ...string) {
	ctx, cancel := context.WithTimeout(w.ctx, w.patience)
	defer cancel()
	e := event{verb: "upgrade the jobs of", subject: q.name, begin: time.Now()}
	args := []string{"job", "upgrade", q.name, "--config", w.path(configFile), "--redis", w.url, "--namespace", w.namespace}
	out, err := exec.CommandContext(ctx, w.tools.parley, append(args, more...)...).CombinedOutput()
	e.answer, e.detail = answerOf(e.verb, err), string(out)
	w.history.add(e)
}

func (w *world) awaitSwitch(q *entity) {
	begin := time.Now()
	for time.Since(begin) < switchTimeout && w.sleep(100*time.Millisecond) {
		if behind, err := w.hostsBehind(); err == nil && len(behind) == 0 {
			break
		}
	}
	w.history.add(event{verb: awaitedSwitch, subject: q.name, begin: begin})
}

// hostsBehind returns a problem for each host that does not run what is deployed.
func (w *world) hostsBehind() (problems []string, err error) {
	deployments, err := w.broker.Deployments(w.ctx)
	if err != nil {
		return nil, err
	}
	hosts, err := w.broker.ListHosts(w.ctx)
	for _, d := range deployments {
		for _, host := range hosts {
			for _, m := range host.Monitors {
				if m.Plugin == d.Plugin && (m.Digest != d.Digest || m.OnTrial != d.OnTrial()) {
					problems = append(problems, fmt.Sprintf("rule 4: the host %s runs %.12q of %s and tries %.12q, but %.12q is deployed and %.12q on trial",
						host.Name, m.Digest, d.Plugin, m.OnTrial, d.Digest, d.OnTrial()))
				}
			}
		}
	}
	return problems, err
}

// checkDeployments checks that each host follows the last change, whether or not it was notified.
func (w *world) checkDeployments() (problems []string, err error) {
	if !w.has["deploy"] && !w.deploysLoans() {
		return nil, nil
	}
	return w.hostsBehind()
}

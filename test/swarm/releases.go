package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

const (
	projectRelease = "release" // a feature

	sawBrokenRelease verb = "see a broken release of"
)

// releasedWith returns q, and a queue of messages or plain jobs if there is one whose plugin has a second version and no deploys of its own.
func (p *plan) releasedWith(q *entity) []*entity {
	others := slices.DeleteFunc(p.handled(messageQueue|jobQueue), func(e *entity) bool {
		return p.has["typescript"] || !runsModule(p, e) || p.retriesSingly(e) || e.name == program.Lender
	})
	if len(others) == 0 {
		return []*entity{q}
	}
	return []*entity{q, pick(newDice(p.seed, projectRelease), others...)}
}

// release is rollOut with parley deploy and parley rollback. It watches that Redis never has only some of the plugins on version B.
func (w *world) release(o operation) {
	queues := w.releasedWith(o.queue)
	file := w.path("release.yaml")
	w.must(os.WriteFile(file, w.releaseConfig(queues), 0o600))
	ctx, stop := context.WithCancel(w.ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	w.spawn(&watcher, func() { w.watchRelease(ctx, queues) })

	run := func(v verb, args ...string) {
		ctx, cancel := context.WithTimeout(w.ctx, w.patience)
		defer cancel()
		e := event{verb: v, subject: o.queue.name, begin: time.Now()}
		out, err := exec.CommandContext(ctx, w.tools.parley, append(args, "-f", file, "--redis", w.url)...).CombinedOutput()
		e.answer, e.detail = answerOf(v, err), string(out)
		w.history.add(e)
		if err != nil && !w.has["faults"] && !w.has["move"] && !w.has["small-memory"] && w.ctx.Err() == nil {
			w.history.add(event{verb: sawBrokenRelease, subject: o.queue.name, begin: e.begin, detail: fmt.Sprintf("parley %s failed without a fault: %s", args[0], out)})
		}
	}
	if !w.has["roll-back"] {
		w.finishRollout(o.queue, "A", func() { run(deployVersion, "deploy") })
		return
	}
	run(deployVersion, "deploy")
	w.sleep(time.Second + millis(o.millis))
	w.finishRollout(o.queue, "B", func() { run("roll back", "rollback") })
}

// releaseConfig has version B of the queues' plugins. It defines nothing, since the checker must know when a deleted queue comes back.
func (w *world) releaseConfig(queues []*entity) (text []byte) {
	w.configMu.Lock()
	defer w.configMu.Unlock()
	for _, q := range queues {
		q.version = "B"
		defer func() { q.version = "" }()
	}
	section := ""
	for line := range bytes.Lines(w.config(w.site)) {
		isEntry := bytes.HasPrefix(line, []byte("  - "))
		if !isEntry {
			key, _, _ := bytes.Cut(line, []byte(":"))
			section = string(key)
		}
		isReleased := slices.ContainsFunc(queues, func(q *entity) bool { return bytes.Contains(line, fmt.Appendf(nil, `"name":%q`, w.pluginOf(q))) })
		if slices.Contains([]string{"name", "namespace", "host", "databases"}, section) || section == "plugins" && (!isEntry || isReleased) {
			text = append(text, line...)
		}
	}
	return text
}

func (w *world) watchRelease(ctx context.Context, queues []*entity) {
	released := map[string]string{}
	for _, q := range queues {
		code, err := os.ReadFile(w.tools.module(q.variant("B")))
		w.must(err)
		released[w.pluginOf(q)] = fmt.Sprintf("%x", sha256.Sum256(code))
	}
	for ctx.Err() == nil && w.sleep(20*time.Millisecond) {
		all, _ := w.broker.Deployments(ctx) // during a fault there is nothing to see
		switched := slices.DeleteFunc(all, func(d model.Deployment) bool { return d.Digest == "" || d.Digest != released[d.Plugin] })
		if len(switched) > 0 && len(switched) < len(queues) {
			w.history.add(event{verb: sawBrokenRelease, subject: queues[0].name, begin: time.Now(), detail: "only " + switched[0].Plugin + " had version B"})
			return
		}
	}
}

func (w *world) checkReleases() (problems []string) {
	for _, e := range w.every(sawBrokenRelease) {
		problems = append(problems, "a release switches all its plugins in one step, but "+e.detail)
	}
	return problems
}

package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"parley/api"
	"parley/broker"
)

// With the feature crowd, more plugins wait for a batch than a host's budget has room for. None ever gets a full one.
const (
	crowdSize = 12

	askCrowd verb = "send to the batches of"
)

func crowdPlugin(n int) string { return fmt.Sprint("crowd-", n) }

func (p *plan) addCrowd(sections map[string][]any) {
	queue := map[string]any{}
	if p.has["durable-failover"] {
		queue["durable"] = 1
	}
	sections["plugin_templates"] = append(sections["plugin_templates"], map[string]any{
		"name": "crowd-*", "queue": queue, "top": 100, "batch_wait": pick(newDice(p.seed, "crowd"), "5s", "15s"),
	})
}

// crowdModule returns a handler that commits. It has 1 MiB of data, and shares its code with that of no other n below 64.
func crowdModule(n int) []byte {
	sized := func(content string) string { return string(binary.AppendUvarint(nil, uint64(len(content)))) + content }
	return []byte("\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x11\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00" +
		"\x0a" + sized("\x01"+sized("\x00\x41"+string(rune(n))+"\x1a\x41\x00\x0b")) + "\x0b" + sized("\x01\x00\x41\x00\x0b"+sized(strings.Repeat("x", 1<<20))))
}

func (w *world) deployCrowd() {
	for n := range crowdSize {
		w.insist("deploy "+crowdPlugin(n), func() error {
			_, err := w.admin().DeployPlugin(w.ctx, api.DeployRequest{Plugin: crowdPlugin(n), Module: crowdModule(n)}, nil)
			return err
		})
	}
}

func (w *world) runCrowd() {
	d := newDice(w.seed, "crowd sends")
	w.deployCrowd()
	for i := 0; i < 2*crowdSize && w.sleep(millis(d.between(0, activeMillis/crowdSize))); i++ {
		name := crowdPlugin(i % crowdSize)
		_ = w.record(askCrowd, func() error {
			_, err := w.broker.Send(w.ctx, name, broker.Outgoing{})
			return err
		}, name)
	}
}

// checkCrowd follows a run that has settled, and deletes the crowd.
func (w *world) checkCrowd() []string {
	if !w.has["crowd"] {
		return nil
	}
	if len(w.every(lostWrites)) > 0 { // that may have been a deploy
		w.deployCrowd()
	}
	problems := w.eventually(func() (problems []string, err error) {
		for n := range crowdSize {
			q, queueErr := w.broker.Queue(w.ctx, crowdPlugin(n))
			if err = errors.Join(err, queueErr); q.Counts.Total > 0 {
				problems = append(problems, fmt.Sprintf("rule 4: %s has not handled its batch: %+v", crowdPlugin(n), q.Counts))
			}
		}
		return problems, err
	})
	for n := 0; n < crowdSize && len(problems) == 0; n++ {
		w.deleteTenant(crowdPlugin(n))
	}
	return problems
}

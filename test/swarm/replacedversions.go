package main

import (
	"fmt"
	"time"

	"parley/internal/model"
)

const (
	ranReplacedVersion verb = "see a host run a replaced version of"
	waitedForVersion   verb = "see a host wait for the deployed version of"
)

// watchFailedStart records what each host that rejects the deployed version runs instead. before is the deployment from before their restart.
func (w *world) watchFailedStart(q *entity, before model.Deployment) {
	hosts, _ := w.broker.ListHosts(w.ctx) // after a fault there is nothing to record
	now, err := w.broker.Deployment(w.ctx, w.pluginOf(q))
	if err != nil || now.Digest == "" || now.Revision != before.Revision {
		return
	}
	for _, host := range hosts {
		for _, m := range host.Monitors {
			if m.Plugin != now.Plugin || m.Refused != now.Digest {
				continue
			}
			e := event{verb: waitedForVersion, subject: q.name, begin: time.Now(), detail: host.Name}
			if m.Digest != "" {
				e.verb, e.detail = ranReplacedVersion, fmt.Sprintf("the host %s ran %.12s, which %.12s had replaced", host.Name, m.Digest, now.Digest)
			}
			w.history.add(e)
		}
	}
}

func (w *world) checkReplacedVersions() (problems []string) {
	for _, e := range w.every(ranReplacedVersion) {
		problems = append(problems, "a replaced version gets no messages, but "+e.detail)
	}
	return problems
}

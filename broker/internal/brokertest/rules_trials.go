package brokertest

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// countTrials has two hosts report counts for one trial of a plugin version, and then one host report for the next trial.
func countTrials(e *env) {
	own := model.TrialReport{Trial: model.Trial{
		Canary: model.Tally{Units: 3, Failed: 1, FailedPairs: 2, FailedAlong: 1, Discarded: 1}, Current: model.Tally{Units: 9, FailedPairs: 6, FailedAlong: 2},
		Compared: 2, Different: 1, LeftOut: 4,
		Differences: map[string]model.FieldDifference{"effects[0].queue": {Count: 1, Queue: "a b", SequenceNumber: 7}},
	}, WentBack: []uint16{5, 65535}}
	_, _, err := e.h.Broker.CountTrial(e.ctx, "shop", 2, own)
	e.equal("first", err, nil)
	sum, parts, err := e.h.Peer.CountTrial(e.ctx, "shop", 2, model.TrialReport{Trial: own.Trial, WentBack: []uint16{5, 6}, Known: 1})
	e.equal("both", fmt.Sprint(sum), fmt.Sprint(model.Trial{
		Canary: model.Tally{Units: 6, Failed: 2, FailedPairs: 4, FailedAlong: 2, Discarded: 2}, Current: model.Tally{Units: 18, FailedPairs: 12, FailedAlong: 4},
		Compared: 4, Different: 2, LeftOut: 8,
		Differences: map[string]model.FieldDifference{"effects[0].queue": {Count: 2, Queue: "a b", SequenceNumber: 7}},
	}))
	e.equal("parts that went back", []any{parts, err}, "[[65535 6] <nil>]")
	stored, err := e.h.Broker.Trial(e.ctx, "shop", 2)
	e.equal("stored", []any{fmt.Sprint(stored) == fmt.Sprint(sum), err}, "[true <nil>]")

	stored, err = e.h.Broker.Trial(e.ctx, "shop", 3)
	e.equal("before anybody has counted the next", []any{stored.Canary, len(stored.Differences), err}, "[{0 0 0 0 0} 0 <nil>]")
	next, parts, err := e.h.Broker.CountTrial(e.ctx, "shop", 3, model.TrialReport{Trial: model.Trial{Canary: model.Tally{Units: 1}}})
	e.equal("the next trial", []any{next.Canary, next.Current, len(next.Differences), len(parts), err}, "[{1 0 0 0 0} {0 0 0 0 0} 0 0 <nil>]")
	_, _, err = e.h.Peer.CountTrial(e.ctx, "shop", 2, own)
	e.wantErr("a late count for the one before", err, broker.ErrDeployedMeanwhile)
}

// giveUpOnce has two hosts abort the same canary.
func giveUpOnce(e *env) {
	running, canary := e.store([]byte("running")), e.store([]byte("canary"))
	was := e.deploy("shop", running)
	was, err := e.h.Broker.ChangeDeployment(e.ctx, was, was.Try(model.DeployedVersion{Digest: canary}, 0.25))
	e.equal("begun", err, nil)
	to := was.GiveUp(&model.Trial{Canary: model.Tally{Units: 30, Failed: 20}, Current: model.Tally{Units: 90, Failed: 1}})
	_, err = e.h.Broker.ChangeDeployment(e.ctx, was, to)
	e.equal("given up", err, nil)
	_, err = e.h.Peer.ChangeDeployment(e.ctx, was, to)
	e.wantErr("by another host too", err, broker.ErrDeployedMeanwhile)
	d, err := e.h.Peer.Deployment(e.ctx, "shop")
	e.equal("what runs", []any{d.Digest == running, d.OnTrial(), d.GivenUp.Digest == canary, err}, "[true  true <nil>]")
	tried, up := e.events("", "plugin_tried"), e.events("", "canary_given_up")
	e.equal("events", []any{len(tried), tried[0].Fields["share"], len(up), up[0].Fields["failed"], up[0].Fields["kept_units"]}, "[1 0.25 1 20 90]")
}

package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/text/english"
)

// Tally counts the work that one plugin version handled: the first attempt at each message, because retries are more likely to fail, and each
// workflow once, by how it stands.
type Tally struct {
	Units  int64 `json:"units"`
	Failed int64 `json:"failed"` // rolled back, retried, dead-lettered, or rejected at their commit

	// FailedPairs counts the ordered pairs of messages whose unit failed as a whole. One bad message can cause that, so they are weaker evidence.
	FailedPairs int64 `json:"failed_pairs,omitempty"`
	// FailedAlong counts those messages but one of each unit: they may all have been good.
	FailedAlong int64 `json:"failed_along,omitempty"`
	// Discarded counts the messages that did not fail, but were rolled back with one of their group that did. They are no successes.
	Discarded int64 `json:"discarded,omitempty"`
}

// TallyOf counts the messages of an attempt at u, alike for both versions of a trial.
func TallyOf(u *Unit, s *Settlement) Tally {
	if s.Verdict != VerdictCommit || DialogError(s) != nil {
		return FailedTally(u)
	}
	failures := OwnFailures(s)
	if len(failures) == len(u.Messages) && !Buries(s) { // as after one failed call for the whole batch
		return FailedTally(u)
	}
	return Tally{Units: int64(len(u.Messages)), Failed: int64(len(failures))}
}

// FailedTally counts the messages of a unit that has failed as a whole.
func FailedTally(u *Unit) Tally {
	n := int64(len(u.Messages))
	return Tally{Units: n, Failed: n, FailedPairs: n * (n - 1), FailedAlong: n - 1}
}

// Succeeded counts those that were committed without a failure.
func (t Tally) Succeeded() int64 { return t.Units - t.Failed - t.Discarded }

// FailureShare is the share of units that failed, 0 to 1; 0 if there were no units.
func (t Tally) FailureShare() float64 {
	if t.Units == 0 {
		return 0
	}
	return float64(t.Failed) / float64(t.Units)
}

// Plus returns the counts of t and o together.
func (t Tally) Plus(o Tally) Tally {
	return Tally{t.Units + o.Units, t.Failed + o.Failed, t.FailedPairs + o.FailedPairs, t.FailedAlong + o.FailedAlong, t.Discarded + o.Discarded}
}

// Less returns t minus the earlier tally o.
func (t Tally) Less(o Tally) Tally {
	return Tally{t.Units - o.Units, t.Failed - o.Failed, t.FailedPairs - o.FailedPairs, t.FailedAlong - o.FailedAlong, t.Discarded - o.Discarded}
}

// Trial holds the counts since a plugin version started as a canary or shadow.
type Trial struct {
	Canary  Tally `json:"canary"`
	Current Tally `json:"current"`           // the version that runs beside the canary, in the same time
	Waiting int64 `json:"waiting,omitempty"` // those of the canary's successes that are workflows in a long wait or recent replies

	// The requests that each version of a service has committed. Failed counts those without an answer.
	CanaryRequests  Tally `json:"canary_requests,omitzero"`
	CurrentRequests Tally `json:"current_requests,omitzero"`
	// StoppedService is the last service whose queue a request of the canary has turned OFF. It stays after the repair.
	StoppedService string `json:"stopped_service,omitempty"`

	Compared    int64                      `json:"compared"`    // messages whose attempts the shadow repeated
	Different   int64                      `json:"different"`   // compared messages for which the shadow's result differed
	LeftOut     int64                      `json:"left_out"`    // messages that the shadow skipped because it was busy
	Differences map[string]FieldDifference `json:"differences"` // what was different, by the field's name, as in effects[0].body.total
}

// FieldDifference says how often a shadow differed in one field, and points to an example.
type FieldDifference struct {
	Count          int64  `json:"count"`
	Queue          string `json:"queue"`           // of an example
	SequenceNumber int64  `json:"sequence_number"` // of that message
}

// MaxDifferences caps the distinct fields in a Trial. Further ones count under OtherDifferences.
const MaxDifferences = 100

// OtherDifferences is the key in Trial.Differences for fields beyond MaxDifferences.
const OtherDifferences = "others"

// TrialReport is a host's input to CountTrial: its new counts, and how much it already knows.
type TrialReport struct {
	Trial
	WentBack []uint16 // partitions of conversation groups on which the canary failed on this host
	Known    int      // how many such partitions, from all hosts, this host already knows
}

// GivenUp describes a canary that was aborted for failing too often, or at its deadline.
type GivenUp struct {
	Digest  string `json:"digest"`
	Canary  Tally  `json:"canary"`
	Current Tally  `json:"current"`          // the version that ran beside it, and still does
	Reason  string `json:"reason,omitempty"` // "" if its failures are the reason
}

// Try returns d with v as a canary that gets a share of the units, 0 to 1. With 0 it is staged: hosts start it, and give it no work. It
// replaces any earlier trial, but changing only the share of the same canary continues its trial.
func (d Deployment) Try(v DeployedVersion, share float64) Deployment {
	if d.Canary.Digest != v.Digest {
		d = d.endTrial()
		d.Trial = d.Revision + 1
	}
	d.Canary = Canary{Digest: v.Digest, Share: share}
	return d.withTried(v)
}

// TryShadow returns d with v as a shadow, in place of any earlier trial.
func (d Deployment) TryShadow(v DeployedVersion) Deployment {
	d = d.endTrial()
	d.Trial, d.Shadow = d.Revision+1, v.Digest
	return d.withTried(v)
}

// withTried keeps the predecessor and the release of a version that has run before, since rollbacks still lead through it.
func (d Deployment) withTried(v DeployedVersion) Deployment {
	same, _ := d.Version(v.Digest)
	v.Before, v.Release, v.ReleaseSize = same.Before, same.Release, same.ReleaseSize
	return d.with(v)
}

// IsStaged reports whether d has a canary that gets no work.
func (d Deployment) IsStaged() bool { return d.Canary.Digest != "" && d.Canary.Share == 0 }

// OnTrial returns the digest of the version that is on trial, "" when none is.
func (d Deployment) OnTrial() string { return cmp.Or(d.Canary.Digest, d.Shadow) }

// Promote returns d with the version on trial as the one that runs. ErrNoTrial.
func (d Deployment) Promote() (Deployment, error) {
	v, ok := d.Version(d.OnTrial())
	if !ok {
		return d, broker.ErrNoTrial.With("plugin %s has no canary and no shadow", d.Plugin)
	}
	v.Time, v.Promotion = time.Time{}, &Promotion{} // the broker fills them in
	v.Release, v.ReleaseSize = "", 0
	return d.Deploy(v), nil
}

// GiveUp returns d with its canary aborted, and records counts as the reason.
func (d Deployment) GiveUp(counts *Trial) Deployment {
	why := &GivenUp{Digest: d.Canary.Digest, Canary: counts.Canary, Current: counts.Current}
	d = d.endTrial()
	d.GivenUp = why
	return d
}

// TimeOutTrial returns d without the trial whose deadline has passed. A canary counts as aborted.
func (d Deployment) TimeOutTrial(counts *Trial) Deployment {
	if d.Canary.Digest == "" {
		return d.endTrial()
	}
	d = d.GiveUp(counts)
	d.GivenUp.Reason = "its deadline passed without a promotion"
	return d
}

// endTrial returns d without a canary or shadow.
func (d Deployment) endTrial() Deployment {
	d = d.withAborted(d.Canary.Digest, true) // a promotion replaces its entry afterwards
	d.Canary, d.Shadow, d.Trial, d.TrialDeadline, d.GivenUp, d.Unpromoted = Canary{}, "", 0, time.Time{}, nil, ""
	return d
}

// withAborted returns d with that flag of a version changed, if the version is kept.
func (d Deployment) withAborted(digest string, isAborted bool) Deployment {
	if i := slices.IndexFunc(d.History, func(v DeployedVersion) bool { return v.Digest == digest }); i >= 0 {
		d.History = slices.Clone(d.History)
		d.History[i].Aborted = isAborted
	}
	return d
}

// DialogError returns the first effect with which s ends a conversation with an error, or nil. A trial counts that as a failure.
func DialogError(s *Settlement) *Effect {
	for i := range s.Effects {
		if e := &s.Effects[i]; e.Kind == EffectEnd && e.Code != 0 {
			return e
		}
	}
	return nil
}

// Add adds the counts of o to t.
func (t *Trial) Add(o *Trial) {
	t.Canary, t.Current = t.Canary.Plus(o.Canary), t.Current.Plus(o.Current)
	t.Waiting, t.StoppedService = t.Waiting+o.Waiting, cmp.Or(o.StoppedService, t.StoppedService)
	t.CanaryRequests, t.CurrentRequests = t.CanaryRequests.Plus(o.CanaryRequests), t.CurrentRequests.Plus(o.CurrentRequests)
	t.Compared, t.Different, t.LeftOut = t.Compared+o.Compared, t.Different+o.Different, t.LeftOut+o.LeftOut
	if t.Differences == nil {
		t.Differences = map[string]FieldDifference{}
	}
	for name, d := range o.Differences {
		d.Count += t.Differences[name].Count
		t.Differences[name] = d
	}
}

// Failures is a number of failures with its share.
func Failures(units, failed int64) string {
	return fmt.Sprintf("%d of %d (%s)", failed, units, english.Percent(Tally{Units: units, Failed: failed}.FailureShare()))
}

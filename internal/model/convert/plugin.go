package convert

import (
	"cmp"
	"maps"
	"slices"

	"parley/api"
	"parley/internal/model"
)

// PluginVersion converts version v of deployment d.
func PluginVersion(d *model.Deployment, v *model.DeployedVersion) api.PluginVersion {
	status, promotedBy := "kept", ""
	if v.Refused {
		status = api.RolloutRefused
	}
	if v.Aborted {
		status = "aborted"
	}
	if v.Promotion != nil {
		promotedBy = v.Promotion.Client
	}
	switch v.Digest {
	case d.Digest:
		status = "runs"
	case d.Canary.Digest:
		status = "canary"
	case d.Shadow:
		status = "shadow"
	}
	switched := cmp.Or(v.Switch, &model.Switch{})
	return api.PluginVersion{
		Plugin: d.Plugin, SHA256: v.Digest, Status: status, Deployed: api.Time(v.DeployedAt()), Client: v.Client, Bytes: v.Bytes, Module: v.From,
		Before: v.Before, Commit: v.Commit, Note: v.Note, Release: v.Release, PromotedBy: promotedBy, SwitchedBy: switched.Client,
		Switched: api.Time(switched.Time),
	}
}

// Trial returns the trial of d, with the most frequent difference first.
func Trial(d *model.Deployment, counts *model.Trial) *api.Trial {
	j := api.Trial{
		Plugin: d.Plugin, SHA256: d.OnTrial(), Status: "canary", Share: d.Canary.Share, Units: counts.Canary.Units, Failed: counts.Canary.Failed,
		Kept: d.Digest, KeptUnits: counts.Current.Units, KeptFailed: counts.Current.Failed, Waiting: counts.Waiting,
		Requests: counts.CanaryRequests.Units, Unanswered: counts.CanaryRequests.Failed,
		KeptRequests: counts.CurrentRequests.Units, KeptUnanswered: counts.CurrentRequests.Failed,
		Compared: counts.Compared, Different: counts.Different, LeftOut: counts.LeftOut, Differences: []api.FieldDifference{},
		Discarded: counts.Canary.Discarded, FailedPairs: counts.Canary.FailedPairs + counts.Current.FailedPairs, Deadline: api.Time(d.TrialDeadline),
		FailedAlong: counts.Canary.FailedAlong, KeptFailedAlong: counts.Current.FailedAlong,
	}
	switch {
	case j.SHA256 == "":
		j.Status, j.SHA256 = "given_up", d.GivenUp.Digest
		j.Objection = d.GivenUp.Reason
	case d.Shadow != "":
		j.Status = "shadow"
	}
	for _, name := range slices.Sorted(maps.Keys(counts.Differences)) {
		f := counts.Differences[name]
		j.Differences = append(j.Differences, api.FieldDifference{Field: name, Count: f.Count, Queue: f.Queue, SequenceNumber: f.SequenceNumber})
	}
	slices.SortStableFunc(j.Differences, func(a, b api.FieldDifference) int { return int(b.Count - a.Count) })
	return &j
}

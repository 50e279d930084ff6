package broker

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"
)

// KeptVersions is how many versions of a plugin are kept, beside those that run and the one that a rollback returns to.
const KeptVersions = 10

// Deployment says which versions of a plugin run in a namespace. One whose Revision is 0 was never stored: then each host runs the module
// that its file names.
type Deployment struct {
	Plugin   string `json:"plugin"`
	Revision int64  `json:"-"`      // one more with each change
	Digest   string `json:"digest"` // of the module that runs: its sha256, in hexadecimal
	// Source is the digest of the module that the file of a host names. What was deployed wins over it until it is a new one. "": no host
	// has said it yet.
	Source  string            `json:"source,omitempty"`
	Canary  Canary            `json:"canary,omitzero"`
	Shadow  string            `json:"shadow,omitempty"`   // digest of a version that runs beside the others, without effects; "": none
	Trial   int64             `json:"trial,omitempty"`    // number of the trial that the canary or shadow is in; a later one has a greater number
	GivenUp *GivenUp          `json:"given_up,omitempty"` // why there is no canary any more; nil: somebody ended its trial, or there was none
	History []DeployedVersion `json:"history"`            // the versions that are kept, the one that was deployed last first

	// OtherSources are the digests that files of hosts have named beside Source or before it, the latest first. None of them is new when a host starts with it.
	OtherSources []string `json:"other_sources,omitempty"`
}

// Canary is a version that gets a share of the work.
type Canary struct {
	Digest string  `json:"digest,omitempty"` // "": there is none
	Share  float64 `json:"share,omitempty"`  // of the work, 0 to 1
}

// DeployedVersion is one version of a plugin.
type DeployedVersion struct {
	Digest string    `json:"digest"`
	Bytes  int       `json:"bytes"`
	From   string    `json:"from,omitempty"`   // the file or folder that it was made of, for people
	Before string    `json:"before,omitempty"` // digest of the version that ran until then, to which a rollback returns; "": none
	Time   time.Time `json:"time"`             // when it was deployed last, by the broker's clock; zero in a change: now
	Client string    `json:"client"`           // who deployed it; "" in a change: this client

	// Signatures travel with the module, so that hosts can check what they take from the broker. Nobody has checked them before.
	Signatures []ModuleSignature `json:"signatures,omitempty"`
}

// ModuleSignature is what somebody has signed for a module: the module itself, or a payload that names a manifest of a registry by its sha256,
// which names the module by its own.
type ModuleSignature struct {
	Signature []byte `json:"signature"`
	Payload   []byte `json:"payload,omitempty"`  // nil: the module is signed
	Manifest  []byte `json:"manifest,omitempty"` // nil without a payload
}

// Deployments keeps the modules of plugins, and which of their versions run.
type Deployments interface {
	// StoreModule keeps code under the digest that it returns, its sha256 in hexadecimal. What no deployment names within an hour is forgotten.
	// ErrQuota when there is no room.
	StoreModule(ctx context.Context, code []byte) (digest string, err error)
	// Module returns the module with that digest, whole and compared with it. ErrUnknownModule.
	Module(ctx context.Context, digest string) ([]byte, error)
	// Deployments returns all that are stored, sorted by plugin.
	Deployments(ctx context.Context) ([]Deployment, error)
	// Deployment returns that of a plugin, with Revision 0 when there is none.
	Deployment(ctx context.Context, plugin string) (Deployment, error)
	// ChangeDeployment stores to in place of was, which was read before, and returns it with its revision. All hosts are told. Modules that no
	// deployment names any more are forgotten. ErrDeployedMeanwhile: somebody else has changed it since. ErrUnknownModule: one that to names is
	// not stored. Nothing has changed then.
	ChangeDeployment(ctx context.Context, was, to Deployment) (Deployment, error)
	// WatchDeployments calls changed with the name of each plugin whose deployment has changed, and with "" when any may have, as at its start. It
	// returns when ctx ends. changed must not block.
	WatchDeployments(ctx context.Context, changed func(plugin string)) error
	// CountTrial adds what this host has counted of a version on trial since its last call, and returns what all hosts have, and the parts of conversation
	// groups that went back to the version that runs and that this one has not heard of. A call that failed may have counted. ErrDeployedMeanwhile: that
	// trial is over.
	CountTrial(ctx context.Context, plugin string, trial int64, own TrialReport) (Trial, []uint16, error)
	// Trial returns what all hosts have counted in the trial of a plugin with that number. Only the last one is kept, for 30 days: others have no counts.
	Trial(ctx context.Context, plugin string, trial int64) (Trial, error)
	// TellUndeployed leaves an event: this client cannot run the version digest of a plugin for that reason, and goes on with the version kept.
	TellUndeployed(ctx context.Context, plugin, digest, kept, reason string) error
}

// Deploy returns d with v as the version that runs, and nothing on trial, or as it is when v runs already. What is too old is no longer in its history.
func (d Deployment) Deploy(v DeployedVersion) Deployment {
	if d.Digest == v.Digest {
		return d
	}
	d = d.endTrial()
	v.Before, d.Digest = d.Digest, v.Digest
	return d.with(v)
}

// Sign returns d with more signatures of a version that is kept, and whether that is a change.
func (d Deployment) Sign(digest string, signatures []ModuleSignature) (signed Deployment, changed bool) {
	i := slices.IndexFunc(d.History, func(v DeployedVersion) bool { return v.Digest == digest })
	if i < 0 {
		return d, false
	}
	known := d.History[i].Signatures
	if !slices.ContainsFunc(signatures, func(s ModuleSignature) bool { return !among(known, s) }) {
		return d, false
	}
	d.History = slices.Clone(d.History)
	d.History[i].Signatures = joined(signatures, known)
	return d, true
}

// keptSignatures is how many signatures of a version are kept.
const keptSignatures = 8

// joined are the signatures of both lists, the later ones first, as many as are kept.
func joined(later, earlier []ModuleSignature) []ModuleSignature {
	all := slices.Clone(later)
	for _, s := range earlier {
		if !among(all, s) {
			all = append(all, s)
		}
	}
	return all[:min(len(all), keptSignatures)]
}

func among(all []ModuleSignature, s ModuleSignature) bool {
	return slices.ContainsFunc(all, func(o ModuleSignature) bool { return bytes.Equal(o.Signature, s.Signature) })
}

// keptSources is how many other sources of a plugin are remembered.
const keptSources = 100

// Meet returns what becomes of d when a host names the module source in its file, and whether that is a change. starts says that the host starts
// now: then a source that no host has named before and that is not in the history wins over what was deployed. Who was deployed before any host named its source goes on, and a rollback
// returns to the source.
func (d Deployment) Meet(source DeployedVersion, starts bool) (met Deployment, changed bool) {
	switch {
	case d.Revision == 0:
		return d, false
	case d.Source == source.Digest || slices.Contains(d.OtherSources, source.Digest):
		if starts { // it may have been signed since; once, so that hosts with other signatures do not take turns
			return d.Sign(source.Digest, source.Signatures)
		}
		return d, false
	case d.Source != "" && starts && source.Digest != d.Digest && d.keeps(source.Digest): // it was rolled back or replaced, or is on trial
		d, _ = d.Sign(source.Digest, source.Signatures)
		return d.withOtherSource(source.Digest), true
	case d.Source != "" && starts:
		d = d.Deploy(source).withOtherSource(d.Source)
	case d.Source != "":
		if len(d.OtherSources) >= keptSources { // hosts that run would push each other out for ever
			return d, false
		}
		return d.withOtherSource(source.Digest), true
	case d.Digest == "": // something was tried before any host had said what runs
		d.Digest = source.Digest
		d = d.withOldest(source)
	case d.Digest != source.Digest:
		d.History = slices.Clone(d.History)
		for i := range d.History {
			if v := &d.History[i]; v.Before == "" && v.Digest != source.Digest {
				v.Before = source.Digest
			}
		}
		d = d.withOldest(source)
	}
	d.Source = source.Digest
	return d, true
}

// keeps reports whether a version is in the history.
func (d Deployment) keeps(digest string) bool {
	_, kept := d.Version(digest)
	return kept
}

// withOtherSource returns d with one more source that is not new any more.
func (d Deployment) withOtherSource(digest string) Deployment {
	d.OtherSources = append([]string{digest}, d.OtherSources[:min(len(d.OtherSources), keptSources-1)]...)
	return d
}

// withOldest returns d with a version in its history that ran before all others.
func (d Deployment) withOldest(v DeployedVersion) Deployment {
	if _, known := d.Version(v.Digest); !known {
		v.Time = d.History[len(d.History)-1].Time
		d.History = append(slices.Clone(d.History), v)
	}
	return d
}

// RollBack returns d with an earlier version as the one that runs: the one with the digest to, of which the beginning will do, or with "" the one that
// ran before the present one. Nothing is on trial any more; while something is, "" only ends that, and after a canary was aborted ""
// changes nothing. ErrUnknownModule: there is none such.
func (d Deployment) RollBack(to string) (Deployment, error) {
	if to == "" && d.GivenUp != nil {
		return d, nil
	}
	if to == "" && d.OnTrial() != "" {
		return d.endTrial(), nil
	}
	if to == "" {
		now, _ := d.Version(d.Digest)
		if now.Before == "" {
			return d, ErrUnknownModule.With("plugin %s had no version before %s", d.Plugin, ShortDigest(d.Digest)).WithHint(": name one of parley plugin history %s with --to", d.Plugin)
		}
		to = now.Before
	}
	var found []DeployedVersion
	for _, v := range d.History {
		if strings.HasPrefix(v.Digest, strings.ToLower(to)) {
			found = append(found, v)
		}
	}
	switch len(found) {
	case 0:
		return d, ErrUnknownModule.With("of plugin %s no version %s is kept", d.Plugin, ShortDigest(to)).WithHint(": parley plugin history %s lists those that are", d.Plugin)
	case 1:
		d = d.endTrial()
		d.Digest = found[0].Digest
		return d, nil
	}
	return d, ErrInvalid.With("%d versions of plugin %s begin with %s: give more of the digest", len(found), d.Plugin, to)
}

// WayBack returns the digest of the version that is deployed, and then those to which one rollback after the other would lead, each once.
func (d Deployment) WayBack() (digests []string) {
	for v, kept := d.Version(d.Digest); kept && !slices.Contains(digests, v.Digest); v, kept = d.Version(v.Before) {
		digests = append(digests, v.Digest)
	}
	return digests
}

// Version returns the version with that digest, if it is kept.
func (d Deployment) Version(digest string) (v DeployedVersion, ok bool) {
	i := slices.IndexFunc(d.History, func(v DeployedVersion) bool { return v.Digest == digest })
	if i < 0 {
		return DeployedVersion{}, false
	}
	return d.History[i], true
}

// Modules returns the digests of all modules that d needs, each once, sorted.
func (d Deployment) Modules() []string {
	all := d.running()
	for _, v := range d.History {
		all = append(all, v.Digest)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// running are the digests of the versions that get work.
func (d Deployment) running() []string {
	return slices.DeleteFunc([]string{d.Digest, d.Canary.Digest, d.Shadow}, func(digest string) bool { return digest == "" })
}

// with puts v in front of the history, and takes out the oldest versions that are too many. Those that run stay, and the one that a rollback returns to.
func (d Deployment) with(v DeployedVersion) Deployment {
	current, _ := d.Version(d.Digest)
	if v.Digest == d.Digest {
		current = v
	}
	old, needed := d.History, append(d.running(), current.Before)
	if same, known := d.Version(v.Digest); known {
		v.Signatures = joined(v.Signatures, same.Signatures) // they hold for the same bytes
	}
	d.History = []DeployedVersion{v}
	for _, o := range old {
		if o.Digest != v.Digest && (len(d.History) < KeptVersions || slices.Contains(needed, o.Digest)) {
			d.History = append(d.History, o)
		}
	}
	return d
}

// ShortDigest is as much of a digest as people need to tell versions apart; "-" is none.
func ShortDigest(digest string) string {
	if digest == "" {
		return "-"
	}
	return digest[:min(12, len(digest))]
}

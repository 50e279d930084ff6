package model

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/text/english"
)

// KeptVersions is how many versions of a plugin are kept, in addition to those that run and the one that a rollback returns to.
const KeptVersions = 10

// Deployment says which versions of a plugin run in a namespace. One whose Revision is 0 was never stored: then each host runs the module
// that its config file names.
type Deployment struct {
	Plugin   string `json:"plugin"`
	Revision int64  `json:"-"`      // incremented by each change
	Digest   string `json:"digest"` // of the module that runs: its sha256, in hexadecimal
	// Source is the digest of the module in the hosts' config file. A deployed version overrides it until the config names a new module.
	// "": no host has reported it yet.
	Source  string            `json:"source,omitempty"`
	Canary  Canary            `json:"canary,omitzero"`
	Shadow  string            `json:"shadow,omitempty"`   // digest of a version that runs beside the others, without effects; "": none
	Trial   int64             `json:"trial,omitempty"`    // number of the trial that the canary or shadow is in; a later one has a greater number
	GivenUp *GivenUp          `json:"given_up,omitempty"` // why the canary was aborted; nil if its trial was ended manually or there was none
	History []DeployedVersion `json:"history"`            // the versions that are kept, most recently deployed first

	// TrialDeadline is when hosts end the trial, by the broker's clock. Without one it lasts until a promotion, a rollback or an abort.
	TrialDeadline time.Time `json:"trial_deadline,omitzero"`
	// OtherSources are other digests that hosts' config files name or have named, latest first. A host that starts with one of them does not replace the
	// deployed version.
	OtherSources []string `json:"other_sources,omitempty"`

	// Unpromoted is the canary whose trial a failed pipeline has just ended. A rollback takes it for aborted.
	Unpromoted string `json:"unpromoted,omitempty"`

	// Own is nil unless the plugin was created from a PluginTemplate.
	Own *OwnValues `json:"own,omitempty"`
}

// Canary is a version that gets a share of the work.
type Canary struct {
	Digest string  `json:"digest,omitempty"` // "": there is none
	Share  float64 `json:"share,omitempty"`  // of the work, 0 to 1; with 0 it is staged
}

// DeployedVersion is one version of a plugin.
type DeployedVersion struct {
	Digest string    `json:"digest"`
	Bytes  int       `json:"bytes"`
	From   string    `json:"from,omitempty"`   // the file or folder it was built from, for display
	Before string    `json:"before,omitempty"` // digest of the version that ran until then, to which a rollback returns; "": none
	Time   time.Time `json:"time"`             // when it was deployed last, by the broker's clock; zero in a change: now
	Client string    `json:"client"`           // who deployed it; "" in a change: this client

	Commit    string     `json:"commit,omitempty"` // the git commit that it was built from, as its deployer reported it
	Note      string     `json:"note,omitempty"`
	Release   string     `json:"release,omitempty"`   // the id of the release that made it the stable version; "" if it was deployed alone
	Promotion *Promotion `json:"promotion,omitempty"` // nil unless it was promoted from a trial
	Aborted   bool       `json:"aborted,omitempty"`   // it was a canary, and its trial ended without a promotion
	Refused   bool       `json:"refused,omitempty"`   // every host rejected it at the time that it was replaced

	ReleaseSize int `json:"release_size,omitempty"` // how many plugins that release changed

	Switch *Switch `json:"switch,omitempty"` // nil unless a rollback has returned to it since it was deployed

	// Unstarted means that no host has started it for work yet. Only from such a version does a starting host fall back to the one before.
	Unstarted bool `json:"unstarted,omitempty"`

	// Signatures are stored with the module, so that hosts can verify what they load from the broker. They are unverified here.
	Signatures []broker.ModuleSignature `json:"signatures,omitempty"`
}

// Promotion records how a version on trial became the stable one.
type Promotion struct {
	Client string `json:"client"` // who promoted it; "" in a change: this client
}

// Switch records the latest return to a version that was deployed earlier.
type Switch struct {
	Time   time.Time `json:"time"`
	Client string    `json:"client"`
}

// ClientConfigFile is the Client of the version that hosts took from their config file before the first deploy.
const ClientConfigFile = "config file"

// DeployedAt is Time, or zero if that only orders the history, because nobody knows since when hosts have run the version.
func (v *DeployedVersion) DeployedAt() time.Time {
	if v.Client == ClientConfigFile {
		return time.Time{}
	}
	return v.Time
}

// Deployments keeps the modules of plugins, and which of their versions run.
type Deployments interface {
	// StoreModule keeps code under the digest that it returns, its sha256 in hexadecimal. A module that no deployment references within an hour
	// is deleted. ErrQuota when there is no room; then nothing is evicted or left behind.
	StoreModule(ctx context.Context, code []byte) (digest string, err error)
	// Module returns the module with that digest after verifying its hash, or ErrUnknownModule.
	Module(ctx context.Context, digest string) ([]byte, error)
	// Deployments returns all that are stored, sorted by plugin, without those of templates' plugins.
	Deployments(ctx context.Context) ([]Deployment, error)
	// Deployment returns a plugin's deployment, with Revision 0 when there is none.
	Deployment(ctx context.Context, plugin string) (Deployment, error)
	// ChangeDeployment replaces was, read earlier, with to (compare-and-swap), and returns to with its new revision. It notifies all hosts and
	// deletes modules that are no longer referenced. It changes nothing and returns ErrDeployedMeanwhile if was is stale, or ErrUnknownModule
	// if to references a module that is not stored.
	ChangeDeployment(ctx context.Context, was, to Deployment) (Deployment, error)
	// WatchDeployments calls changed with the name of each plugin whose deployment has changed, and with "" when any may have, as at its start. It
	// returns when ctx ends. changed must not block.
	WatchDeployments(ctx context.Context, changed func(plugin string)) error
	// CountTrial adds this host's counts for a canary or shadow since its last call. It returns the totals of all hosts, and the partitions of
	// conversation groups that fell back to the current version and are new to this host. A failed call may still have counted. It returns
	// ErrDeployedMeanwhile if the trial is over.
	CountTrial(ctx context.Context, plugin string, trial int64, own TrialReport) (Trial, []uint16, error)
	// Trial returns what all hosts have counted in the trial of a plugin with that number. Only the last one is kept, for 30 days: others have no counts.
	Trial(ctx context.Context, plugin string, trial int64) (Trial, error)
	// TellUndeployed emits an event saying that this client cannot run version digest of a plugin, and why, and that it keeps running version
	// kept.
	TellUndeployed(ctx context.Context, plugin, digest, kept, reason string) error
}

// Deploy returns d with v as the running version and no canary or shadow, and trims the history. If v already runs, it returns d unchanged.
func (d Deployment) Deploy(v DeployedVersion) Deployment {
	if d.Digest == v.Digest {
		return d
	}
	d = d.endTrial()
	v.Before, d.Digest = d.Digest, v.Digest
	return d.with(v)
}

// Sign returns d with more signatures of a version that is kept, and whether that is a change.
func (d Deployment) Sign(digest string, signatures []broker.ModuleSignature) (signed Deployment, changed bool) {
	i := slices.IndexFunc(d.History, func(v DeployedVersion) bool { return v.Digest == digest })
	if i < 0 {
		return d, false
	}
	known := d.History[i].Signatures
	if !slices.ContainsFunc(signatures, func(s broker.ModuleSignature) bool { return !among(known, s) }) {
		return d, false
	}
	d.History = slices.Clone(d.History)
	d.History[i].Signatures = joined(signatures, known)
	return d, true
}

// keptSignatures is how many signatures of a version are kept.
const keptSignatures = 8

// joined merges two lists of signatures, later ones first, up to keptSignatures.
func joined(later, earlier []broker.ModuleSignature) []broker.ModuleSignature {
	all := slices.Clone(later)
	for _, s := range earlier {
		if !among(all, s) {
			all = append(all, s)
		}
	}
	return all[:min(len(all), keptSignatures)]
}

func among(all []broker.ModuleSignature, s broker.ModuleSignature) bool {
	return slices.ContainsFunc(all, func(o broker.ModuleSignature) bool { return bytes.Equal(o.Signature, s.Signature) })
}

// keptSources is how many other sources of a plugin are remembered.
const keptSources = 100

// Meet reconciles d with source, the module in a host's config file, and reports whether d changed. starts means that the host is starting: then a source that no host has named before
// and that is not in the history replaces the deployed version. A version deployed before any host reported a source keeps running, and a rollback returns to the source.
func (d Deployment) Meet(source DeployedVersion, starts bool) (met Deployment, changed bool) {
	switch {
	case d.Revision == 0:
		return d, false
	case d.Source == source.Digest || slices.Contains(d.OtherSources, source.Digest):
		if starts { // it may have been signed since; only at start, so that hosts with different signatures do not overwrite each other forever
			return d.Sign(source.Digest, source.Signatures)
		}
		return d, false
	case d.Source != "" && starts && source.Digest != d.Digest && d.keeps(source.Digest): // source was rolled back or replaced, or is on trial
		d, _ = d.Sign(source.Digest, source.Signatures)
		return d.withOtherSource(source.Digest), true
	case d.Source != "" && starts:
		d = d.Deploy(source).withOtherSource(d.Source)
	case d.Source != "":
		if len(d.OtherSources) >= keptSources { // running hosts would evict each other's sources forever
			return d, false
		}
		return d.withOtherSource(source.Digest), true
	case d.Digest == "": // a trial began before any host reported its module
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

// withOtherSource returns d with digest added to OtherSources.
func (d Deployment) withOtherSource(digest string) Deployment {
	d.OtherSources = append([]string{digest}, d.OtherSources[:min(len(d.OtherSources), keptSources-1)]...)
	return d
}

// withOldest returns d with a version in its history that ran before all others.
func (d Deployment) withOldest(v DeployedVersion) Deployment {
	if _, known := d.Version(v.Digest); !known {
		v.Time, v.Client = d.History[len(d.History)-1].Time, ClientConfigFile
		d.History = append(slices.Clone(d.History), v)
	}
	return d
}

// RollBack returns d with an earlier version running: the one whose digest starts with to, or the previous one if to is "". It ends any trial. During
// a trial, "" only ends the trial, and after an aborted canary "" changes nothing. It returns ErrUnknownModule if there is no such version.
func (d Deployment) RollBack(to string) (Deployment, error) {
	if wasAborted := d.GivenUp != nil || d.Unpromoted != ""; to == "" && wasAborted {
		return d, nil
	}
	if to == "" && d.OnTrial() != "" {
		return d.endTrial(), nil
	}
	if to == "" {
		now, _ := d.Version(d.Digest)
		if len(d.History) < 2 && now.Before == "" {
			return d, broker.ErrUnknownModule.With("plugin %s had no version before %s", d.Plugin, ShortDigest(d.Digest))
		}
		if now.Before == "" {
			return d, broker.ErrUnknownModule.With("plugin %s had no version before %s", d.Plugin, ShortDigest(d.Digest)).WithHint(": name one of %s with --to", english.Command("plugin history %s", d.Plugin))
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
		return d, broker.ErrUnknownModule.With("of plugin %s no version %s is kept", d.Plugin, ShortDigest(to)).WithHint(": %s lists those that are", english.Command("plugin history %s", d.Plugin))
	case 1:
		target := found[0]
		if wasOnlyTried := target.Before == "" && !slices.Contains(d.WayBack(), target.Digest); wasOnlyTried {
			d.History = slices.Clone(d.History)
			d.History[slices.IndexFunc(d.History, func(v DeployedVersion) bool { return v.Digest == target.Digest })].Before = d.Digest
		}
		d = d.endTrial().withAborted(target.Digest, false)
		d.Digest = target.Digest
		return d, nil
	}
	return d, broker.ErrInvalid.With("%d versions of plugin %s begin with %s: give more of the digest", len(found), d.Plugin, to)
}

// WayBack returns the deployed digest, followed by the digests that successive rollbacks would reach, without duplicates.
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
		v.Signatures = joined(v.Signatures, same.Signatures) // they are valid for the same bytes
		v.Unstarted = v.Unstarted && same.Unstarted
		v.Commit, v.Note = cmp.Or(v.Commit, same.Commit), cmp.Or(v.Note, same.Note)
	}
	d.History = []DeployedVersion{v}
	for _, o := range old {
		if o.Digest != v.Digest && (len(d.History) < KeptVersions || slices.Contains(needed, o.Digest)) {
			d.History = append(d.History, o)
		}
	}
	return d
}

// ShortDigest abbreviates a digest for display. It returns "-" for an empty one.
func ShortDigest(digest string) string {
	return cmp.Or(digest[:min(12, len(digest))], "-")
}

// ModuleReference is a plugin's use of a stored module.
type ModuleReference struct {
	Plugin, Digest string
	Signatures     []broker.ModuleSignature
	IsOfTemplate   bool
	IsNeeded       bool // it gets work, or workflows are pinned to it. Otherwise only a rollback would load it
	IsLost         bool // Redis lacks all or part of it
}

// LostModuleRemedy follows the text of DescribeLostModules.
const LostModuleRemedy = "a running host that has one in its cache stores it again; otherwise deploy it again, " +
	"or if only a rollback would load it, drop it with parley audit --repair"

// DescribeLostModules names some of the lost modules, or returns "".
func DescribeLostModules(all []ModuleReference) string {
	const shown = 5
	var names []string
	for _, r := range all {
		if r.IsLost {
			names = append(names, ShortDigest(r.Digest)+" of plugin "+r.Plugin)
		}
	}
	if len(names) == 0 {
		return ""
	}
	if more := len(names) - shown; more > 0 {
		names = append(names[:shown], fmt.Sprintf("and %d more", more))
	}
	return "Redis has lost modules (" + strings.Join(names, ", ") + ")"
}

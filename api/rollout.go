package api

import (
	"time"

	"parley/broker"
)

// DefaultRolloutWait is a suitable time to wait for hosts to switch versions. With this value, the wait begins again while a host compiles
// a large module, or starts a template's plugin. Any other value is a fixed limit.
const DefaultRolloutWait = 30 * time.Second

// DeployRequest deploys a version of a plugin, or puts it on trial.
type DeployRequest struct {
	Plugin     string
	Module     []byte                   // the WebAssembly module
	Source     string                   // where it came from; recorded and shown, never read
	Signatures []broker.ModuleSignature // hosts verify them
	Allow      bool                     // permit capabilities that the running version does not have
	Canary     float64                  // run it as a canary on this share of the work, 0.01 to 0.99
	Stage      bool                     // run it as a canary with a share of 0: hosts start it, and give it no work
	Shadow     bool                     // run it as a shadow
	Wait       time.Duration            // how long to wait for the hosts to run it

	// TrialTimeout has hosts end the canary or shadow so long after they have started it. With 0 it has no deadline, even if it had one.
	TrialTimeout time.Duration

	// Commit and Note are recorded with the version, and do not change its digest.
	Commit string // a git commit in hexadecimal, followed by -dirty if there were uncommitted changes
	Note   string // at most 1,000 bytes

	// SkipTrialIfStable reports a canary or shadow that is already the stable version as unchanged, instead of with broker.ErrNoTrial.
	SkipTrialIfStable bool
	// KeepTimedTrial fails with broker.ErrDeployedMeanwhile instead of replacing another version's trial that has a deadline, as a pipeline's has.
	KeepTimedTrial bool
	// DryRun only checks the module and its capabilities. The result's Deployed has no more than the change of those.
	DryRun bool
}

// IsTrial reports whether the version is to run beside the stable one.
func (r *DeployRequest) IsTrial() bool { return r.Canary != 0 || r.Stage || r.Shadow }

// RollbackRequest ends a trial, or returns to an earlier version of a plugin.
type RollbackRequest struct {
	Plugin string
	To     string // a SHA-256 prefix; "" ends the trial, or else means the previous version
	Seen   *PluginState
	Wait   time.Duration
	Abort  bool `json:",omitempty"` // the trial has failed, so a rollback after this one keeps the running version
}

// PromoteRequest makes a plugin's canary or shadow its stable version.
type PromoteRequest struct {
	Plugin string
	Seen   *PluginState
	Wait   time.Duration
}

// PluginState is the deployment on which a caller based a decision. A request that carries one fails with broker.ErrDeployedMeanwhile if the
// deployment has changed since, so repeating a rollback cannot go back two versions.
type PluginState struct {
	SHA256 string // the stable version
	Trial  string // the canary or shadow; "" for none
}

// Rollout is the result of changing a plugin's version. Once the change is stored, Deployed or Trial is set, even beside an error.
type Rollout struct {
	Deployed   *Deployed `json:"deployed,omitempty"`
	Trial      *Trial    `json:"trial,omitempty"`
	Incomplete string    `json:"incomplete,omitempty"` // why some host does not run the version
	Warnings   []string  `json:"warnings,omitempty"`

	// Refusals are the hosts that reject the version. Incomplete names each of them too.
	Refusals []HostVersion `json:"plugin_hosts,omitempty"`
}

// RolloutProgress says how many of a plugin's hosts have switched.
type RolloutProgress struct {
	Switched, Hosts int
	Compiling       int // hosts that are compiling a module that is large, or slow to load
}

// Statuses of Deployed, Trial and PluginVersion.
const (
	RolloutPlanned    = "planned"
	RolloutDeployed   = "deployed"
	RolloutUnchanged  = "unchanged"
	RolloutRolledBack = "rolled_back"
	RolloutTrialEnded = "trial_ended"
	RolloutRefused    = "refused" // every host rejects the version
	TrialCanary       = "canary"
	TrialShadow       = "shadow"
	TrialAborted      = "given_up"
)

// ReplayRequest runs a dead letter through a version of a plugin.
type ReplayRequest struct {
	Path           string // the queue that owns the dead letter
	SequenceNumber int64
	Plugin         string
	SHA256         string // a prefix of a stored version; "" for the deployed one
	Module         []byte // run this instead of a stored version
	Live           bool   // send the handler's HTTP calls, instead of stopping at the first
	Commit         bool   // also commit a successful attempt and remove the dead letter

	JobID, JobUID string // a finished job of the queue Path, in place of a dead letter
}

// Package life is the lifecycle of a plugin on one host, and the queue in which plugins wait to be loaded. It does no I/O and reads no clock:
// package deploy reports events, and performs the actions that they return. docs/internals/architecture.md draws the states.
package life

import "time"

// Event is something that has happened to a plugin.
type Event interface{ apply(*Plugin) }

// Wanted says that the plugin has work, or else a new version that a deploy wants to see tried.
type Wanted struct{ HasWork bool }

// Admitted says that the Queue lets the plugin load.
type Admitted struct{}

// Compiled says that the current load has only the start of its module left.
type Compiled struct{}

// Dismissed says that the plugin must go: it is deleted, its values or its template have changed, or another needs its memory.
type Dismissed struct{}

// Hurried says that another plugin needs the memory of this one, which should first run the batch that it gathers.
type Hurried struct{}

// Deployed says what should run. It comes before Admitted, and whenever the deployment has been read again.
type Deployed struct {
	Stable   Version // without a digest before the first deploy of a plugin that has no source
	Bytes    int     // of Stable
	IsStored bool    // Stable is from a deployment, and not only the config file's source
	Trial    Version // without a digest if there is none
	Share    float64 // of the work that Trial gets; 0 for a shadow
	IsStaged bool    // Trial is a canary with a share of 0
}

// Version is a module, with all else that decides whether it may run. After a rejection, a change of any field earns it another try.
type Version struct {
	Digest string
	Trial  int64 // the number of its trial, or 0
	Trust  int   // changes with its signatures and the trusted keys
}

// Loaded says that the current load has ended. After a fallback, an earlier version has started, and Cause is that of the wanted one.
type Loaded struct {
	Started string // a digest, or ""
	Cause   Cause  // or ""
	Reason  string
	Took    time.Duration
}

// Cause is why a version did not start.
type Cause string

// All causes but the first reject the version.
const (
	Unavailable  Cause = "unavailable"   // Redis has failed
	Missing      Cause = "missing"       // its module is lost or damaged
	Invalid      Cause = "invalid"       // it lacks a signature or a grant, or is no plugin
	StartFailed  Cause = "start-failed"  // which can pass: the machine was busy, or a secret is reloaded later
	CompileLimit Cause = "compile-limit" // each try may use up the limit
)

// Observed is what the host's monitor of the plugin shows. It comes regularly to a loaded plugin that is not permanent.
type Observed struct {
	IsRunning   bool  // an attempt runs
	IsGathering bool  // messages wait for a batch
	HasBacklog  bool  // messages were ready at the last fetch
	IsDrained   bool  // it is paused and has no reader
	Units       int64 // delivered so far
	Denials     int64 // of readers so far, because other hosts have all the workers
}

// Action is something that the caller of Step must do.
type Action string

// The actions. Plugin.Load and Plugin.Status have their details.
const (
	BeginLoad     Action = "begin-load"
	CancelLoad    Action = "cancel-load"
	Install       Action = "install"     // make the loaded version the stable one
	StartTrial    Action = "start-trial" // of the loaded version
	EndTrial      Action = "end-trial"
	Activate      Action = "activate"
	Pause         Action = "pause"
	EndBatchWait  Action = "end-batch-wait"
	ReportFailure Action = "report-failure"
	ScheduleRetry Action = "schedule-retry" // send Deployed again at Status.RetryAt
	Unload        Action = "unload"
	Recheck       Action = "recheck" // after Unload: it may have missed a new version
)

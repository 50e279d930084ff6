package api

import "time"

// ReleaseRequest switches the plugins of a config file to new versions in one step.
type ReleaseRequest struct {
	Plugins []ReleasePlugin // also those that stay as they are
	Wait    time.Duration
	DryRun  bool // only check that the switch is possible now
}

// ReleasePlugin is the version that a plugin is to run. It must run already or be on trial, unless it is the plugin's first.
type ReleasePlugin struct {
	Plugin, SHA256 string
	First          *DeployRequest // only for a plugin that runs no version
}

// ReleaseRollbackRequest takes back the latest release of some plugins.
type ReleaseRollbackRequest struct {
	Plugins []string
	Release string // if set, it must be the latest, so that a repeat cannot go back further
	Wait    time.Duration
}

// Release is the plan or the result of a project's deploy or rollback.
type Release struct {
	ID          string     `json:"release"` // the latest that runs after a deploy, or the one that was taken back; "" if there is none
	Status      string     `json:"status"`  // planned, canary, deployed, unchanged, rolled_back or trial_ended
	Plugins     []Deployed `json:"plugins"`
	Definitions []Change   `json:"changes,omitempty"`    // those that are created or altered
	Remains     []string   `json:"remains,omitempty"`    // what a rollback leaves
	Incomplete  string     `json:"incomplete,omitempty"` // why some host does not run its versions
	Warnings    []string   `json:"warnings,omitempty"`
}

package main

// setupFeatures choose servers, their failures and the front ends that clients use. They are drawn after features.
var setupFeatures = []feature{}

// lastRelease is a commit.
const lastRelease = "cf3bcd95"

// notWithRelease are the features that lastRelease lacks, or with which it loses work; see docs/upgrading.md.
var notWithRelease = []string{
	"one-host", "redis8", "upgrade-redis", "rewind", "purge", "recreate", "reconfigure", "failures", "variants", "early-signals",
	"max_size", "max_delivery_count", "max_postponement", "max_unanswered", "jobs.retention", "jobs.max_finished", "revert-config",
	"traces", "rerun", "jobs.keep_input", "files",
}

package api

import (
	"fmt"
	"strings"

	"parley/internal/model"
	"parley/internal/text/english"
)

// Deployed is the result of a deploy or rollback.
type Deployed struct {
	Plugin string        `json:"plugin"`
	SHA256 string        `json:"sha256"`
	Before string        `json:"before_sha256"` // "" on the first deploy
	Status string        `json:"status"`        // deployed, unchanged, rolled_back, trial_ended or refused
	Hosts  []HostVersion `json:"plugin_hosts"`

	Added   []string `json:"added_capabilities"` // capabilities that the previous version did not request
	Dropped []string `json:"dropped_capabilities"`

	Module string `json:"module"` // with its digest if it came from a registry; "" after a rollback

	Jobs int64 `json:"pinned_jobs,omitempty"` // unfinished workflows that stay on other versions
}

// HostVersion is the version of a plugin that one host runs.
type HostVersion struct {
	Host    string `json:"host"`
	SHA256  string `json:"sha256"`
	Refused string `json:"refused_sha256"` // why the host cannot run the deployed version, if so
	Refusal string `json:"refusal"`
	Idle    bool   `json:"idle,omitempty"` // it is a template's plugin, which the host would load for a message
}

// PluginVersion is one entry of a plugin's deployment history.
type PluginVersion struct {
	Plugin   string `json:"plugin"`
	SHA256   string `json:"sha256"`
	Status   string `json:"status"` // runs, canary, shadow, refused, aborted, kept, or held (only by workflows)
	Deployed Time   `json:"deployed_time"`
	Client   string `json:"client"`
	Bytes    int    `json:"bytes"`
	Module   string `json:"module"`
	Before   string `json:"before_sha256"`
	Jobs     int64  `json:"pinned_jobs"` // unfinished workflows that hold it
	Commit   string `json:"commit"`      // "" if unknown
	Note     string `json:"note"`

	Release    string `json:"release,omitempty"`     // the id of the release that deployed it
	PromotedBy string `json:"promoted_by,omitempty"` // Client is then who began its trial

	SwitchedBy string `json:"switched_by,omitempty"` // who last returned to it, with a rollback
	Switched   Time   `json:"switched_time,omitzero"`
}

// ShortCommit abbreviates the commit for display, and keeps its suffix -dirty.
func (v PluginVersion) ShortCommit() string {
	hash := strings.TrimSuffix(v.Commit, "-dirty")
	return hash[:min(12, len(hash))] + v.Commit[len(hash):]
}

// Plugin is a plugin with its deployed version and its hosts.
type Plugin struct {
	Plugin   string        `json:"plugin"`
	SHA256   string        `json:"sha256"` // "" if it was never deployed; each host then runs its configured source
	Deployed Time          `json:"deployed_time"`
	Client   string        `json:"client"`
	Versions int           `json:"versions"`
	Hosts    []HostVersion `json:"plugin_hosts"`
	Trial    *Trial        `json:"trial"`      // null without a current or aborted trial
	Error    string        `json:"last_error"` // why some host cannot handle its messages; "" if all can

	Template string `json:"template,omitempty"` // the name of the template that it belongs to
	Plan     string `json:"plan,omitempty"`     // of that template
}

// Trial is a canary or shadow deployment with its counts, which are of messages and workflows.
type Trial struct {
	Plugin      string            `json:"plugin"`
	SHA256      string            `json:"sha256"`
	Status      string            `json:"status"` // canary, shadow, given_up or refused
	Share       float64           `json:"share"`  // share of traffic, 0 to 1; 0 for a shadow or a staged canary
	Units       int64             `json:"canary_units"`
	Failed      int64             `json:"canary_failed"`
	Kept        string            `json:"kept_sha256"` // the stable version
	KeptUnits   int64             `json:"kept_units"`
	KeptFailed  int64             `json:"kept_failed"`
	Compared    int64             `json:"compared"`
	Different   int64             `json:"different"`
	LeftOut     int64             `json:"left_out"`
	Differences []FieldDifference `json:"different_fields"`

	Waiting  int64    `json:"canary_waiting,omitempty"` // those of the canary's successes that are workflows in a long wait or recent replies
	Warnings []string `json:"warnings,omitempty"`       // what an aborted canary leaves behind

	// Of a service: the requests that each version has committed, and those without an answer.
	Requests       int64 `json:"canary_requests,omitempty"`
	Unanswered     int64 `json:"canary_unanswered,omitempty"`
	KeptRequests   int64 `json:"kept_requests,omitempty"`
	KeptUnanswered int64 `json:"kept_unanswered,omitempty"`

	Discarded   int64 `json:"canary_discarded,omitempty"` // messages that the canary handled, and that were rolled back with a failed one of their group
	FailedPairs int64 `json:"failed_pairs,omitempty"`     // of both versions: the ordered pairs of messages whose unit failed as a whole, which are weaker evidence

	// The failed messages of units that failed as a whole, but for one of each unit.
	FailedAlong     int64 `json:"canary_failed_along,omitempty"`
	KeptFailedAlong int64 `json:"kept_failed_along,omitempty"`

	Deadline Time `json:"deadline,omitzero"` // when hosts end it

	Objection string `json:"objection,omitempty"` // what speaks against a canary besides its failures

	// Set only by a deploy.
	Added   []string `json:"added_capabilities,omitzero"`
	Dropped []string `json:"dropped_capabilities,omitzero"`
}

// FieldDifference is a field in which a shadow's result differed from the stable version's.
type FieldDifference struct {
	Field          string `json:"field"`
	Count          int64  `json:"different"`
	Queue          string `json:"queue"`
	SequenceNumber int64  `json:"sequence_number"`
}

// Text summarizes j; "" for nil.
func (j *Trial) Text() string {
	switch {
	case j == nil:
		return ""
	case j.Status == "shadow":
		return fmt.Sprintf("shadow %s: %d of %d differ", model.ShortDigest(j.SHA256), j.Different, j.Compared)
	case j.Status == "given_up" && j.Objection != "":
		return fmt.Sprintf("canary %s aborted: %s", model.ShortDigest(j.SHA256), j.Objection)
	case j.Objection != "":
		return fmt.Sprintf("canary %s, %s: %s", model.ShortDigest(j.SHA256), english.Percent(j.Share), j.Objection)
	case j.Status == "given_up":
		return fmt.Sprintf("canary %s aborted: %s failed, versus %s", model.ShortDigest(j.SHA256), model.Failures(j.Units, j.Failed), model.Failures(j.KeptUnits, j.KeptFailed))
	}
	return fmt.Sprintf("canary %s, %s: %s failed, versus %s", model.ShortDigest(j.SHA256), english.Percent(j.Share), model.Failures(j.Units, j.Failed), model.Failures(j.KeptUnits, j.KeptFailed))
}

package api

// Incident is something that needs an operator. The console's overview and parley monitor list the same ones.
type Incident struct {
	Health  string `json:"health"`  // how bad it is: one of the Health constants
	Title   string `json:"title"`   // what is affected, such as "orders is OFF"
	Cause   string `json:"cause"`   // for people, like the next field
	Remedy  string `json:"remedy"`  // the first step of the repair
	Runbook string `json:"runbook"` // the heading of its section in parley docs runbook

	// IsPluginsOwn says that it is the failure or the pause of one plugin of a template, and no fault of what all plugins share.
	IsPluginsOwn bool `json:"is_plugins_own,omitempty"`
}

// StopsWork reports whether nothing moves until it is repaired.
func (i Incident) StopsWork() bool { return i.Health == HealthOff || i.Health == HealthBlocked }

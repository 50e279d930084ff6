package api

import "slices"

// Incident is something that needs an operator. The console's overview and parley monitor list the same ones.
type Incident struct {
	Health  string `json:"health"`  // how bad it is: one of the Health constants
	Title   string `json:"title"`   // what is affected, such as "orders is OFF"
	Cause   string `json:"cause"`   // for people, like the next field
	Remedy  string `json:"remedy"`  // the first step of the repair
	Runbook string `json:"runbook"` // the heading of its section in parley docs runbook
}

// StopsWork reports whether nothing moves until it is repaired.
func (i Incident) StopsWork() bool { return i.Health == HealthOff || i.Health == HealthBlocked }

// SortIncidents puts the worst first, and otherwise keeps their order.
func SortIncidents(incidents []Incident) {
	worstFirst := []string{HealthOff, HealthBlocked, HealthDisabled, HealthNoHost, HealthLagging, HealthFailing, HealthLowMemory, HealthUnknown}
	slices.SortStableFunc(incidents, func(a, b Incident) int {
		return slices.Index(worstFirst, a.Health) - slices.Index(worstFirst, b.Health)
	})
}

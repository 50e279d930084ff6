package api

import "time"

// PluginQuery selects a page of plugins, in the order of their names.
type PluginQuery struct {
	Name   string // only the plugin of exactly this name; "": any
	Search string // a part of the name, in any case; "": all
	After  string // the Next of the page before
	Limit  int    // 0: no limit
}

// PluginPage is the answer to a PluginQuery.
type PluginPage struct {
	Plugins []Plugin `json:"plugins"`
	Next    string   `json:"next,omitempty"` // "" on the last page
}

// PluginValuesRequest changes the plan, config values and secrets of a template's plugin. A name with nil is removed, and one that is left out stays.
type PluginValuesRequest struct {
	Plugin  string             `json:"-"`
	Plan    *string            `json:"plan,omitempty"` // "": none, so the template's own values apply
	Config  map[string]*string `json:"config,omitempty"`
	Secrets map[string]*string `json:"secrets,omitempty"`
	Wait    time.Duration      `json:"-"` // how long to wait until no attempt has the old values
}

// PluginValues is what a template's plugin has besides the values of its template.
type PluginValues struct {
	Plugin     string            `json:"plugin"`
	Plan       string            `json:"plan,omitempty"`
	Plans      []string          `json:"plans,omitempty"`    // all that its template has
	Webhooks   []PluginWebhook   `json:"webhooks,omitempty"` // those that a live host serves
	Config     map[string]string `json:"config"`
	Secrets    []string          `json:"secrets"`              // only their names
	Incomplete string            `json:"incomplete,omitempty"` // names a host that still has the old ones
	Warnings   []string          `json:"warnings,omitempty"`   // probable mistakes in the request
}

// PluginWebhook is a webhook that a plugin has from its template.
type PluginWebhook struct {
	Path   string `json:"path"`
	Secret string `json:"secret"` // the name of the plugin's secret that verifies deliveries
	IsOn   bool   `json:"is_on"`  // the plugin has that secret
}

// PluginDeletion says what deleting a plugin destroys, and what it leaves.
type PluginDeletion struct {
	Plugin   string   `json:"plugin"`
	Destroys []string `json:"destroys"`
	Remains  []string `json:"remains"`

	OfTemplate bool `json:"-"` // a template has created the plugin, so its queue goes too
}

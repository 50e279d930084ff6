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

// PluginValuesRequest changes the config values and secrets of a template's plugin. A name with nil is removed, and one that is left out stays.
type PluginValuesRequest struct {
	Plugin  string             `json:"-"`
	Config  map[string]*string `json:"config,omitempty"`
	Secrets map[string]*string `json:"secrets,omitempty"`
	Wait    time.Duration      `json:"-"` // how long to wait until no attempt has the old values
}

// PluginValues is what a template's plugin has besides the values of its template.
type PluginValues struct {
	Plugin     string            `json:"plugin"`
	Config     map[string]string `json:"config"`
	Secrets    []string          `json:"secrets"`              // only their names
	Incomplete string            `json:"incomplete,omitempty"` // names a host that still has the old ones
	Warnings   []string          `json:"warnings,omitempty"`   // probable mistakes in the request
}

// PluginDeletion says what deleting a plugin destroys, and what it leaves.
type PluginDeletion struct {
	Plugin   string   `json:"plugin"`
	Destroys []string `json:"destroys"`
	Remains  []string `json:"remains"`

	OfTemplate bool `json:"-"` // a template has created the plugin, so its queue goes too
}

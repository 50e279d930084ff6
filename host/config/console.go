package config

import (
	"fmt"
	"regexp"
)

// Console configures the web console, which is served on the API's listener.
type Console struct {
	Enabled      *Switch  `yaml:"enabled"` // nil: on
	Path         string   `yaml:"path"`    // "": /
	TraceURL     string   `yaml:"trace_url"`
	AllowedHosts []string `yaml:"allowed_hosts"`
}

var (
	consolePath = regexp.MustCompile(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*/?$`)
	apiPath     = regexp.MustCompile(`^/(v1|hooks|openapi\.json)(/|$)`)
)

func (c *checker) consolePath() {
	switch path := c.f.Host.Console.Path; {
	case !consolePath.MatchString(path):
		c.bad(fmt.Sprintf("path must be a URL path such as /parley, without a scheme or a host name, got %q", path), "host", "console", "path")
	case apiPath.MatchString(path):
		c.bad(fmt.Sprintf("path %q belongs to the HTTP API: choose another, such as /parley", path), "host", "console", "path")
	}
}

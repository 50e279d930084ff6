package config

import (
	"fmt"
	"regexp"
	"time"

	"parley/api"
	"parley/internal/config/sso"
)

// Console configures the web console, which is served on the API's listener.
type Console struct {
	Enabled      *Switch  `yaml:"enabled" ifblank:"the console is on"` // nil: on
	Path         string   `yaml:"path"`                                // "": /
	TraceURL     string   `yaml:"trace_url"`
	AllowedHosts []string `yaml:"allowed_hosts"`
	OIDC         *OIDC    `yaml:"oidc"` // nil: only tokens log in
}

// OIDC configures single sign-on with OpenID Connect.
type OIDC struct {
	Issuer          string     `yaml:"issuer"`
	ClientID        string     `yaml:"client_id"`
	ClientSecret    *Secret    `yaml:"client_secret"`
	RedirectURL     string     `yaml:"redirect_url"`
	CA              string     `yaml:"ca"` // a PEM file, relative to the YAML file
	Scopes          []string   `yaml:"scopes"`
	GroupsClaim     string     `yaml:"groups_claim"`
	SessionLifetime *Duration  `yaml:"session_lifetime"`
	Allow           []OIDCRule `yaml:"allow"`
}

// OIDCRule is one entry of allow.
type OIDCRule struct {
	Groups   []string `yaml:"groups"`
	Emails   []string `yaml:"emails"`
	Role     string   `yaml:"role"`
	Entities []string `yaml:"entities" ifblank:"the rule covers every queue"`
}

// Options returns the console's options, without the secret and the CAs, which are in other files.
func (o *OIDC) Options() *sso.Options {
	opt := &sso.Options{
		Issuer: o.Issuer, ClientID: o.ClientID, RedirectURL: o.RedirectURL, Scopes: o.Scopes, GroupsClaim: o.GroupsClaim,
		SessionLifetime: time.Duration(orZero(o.SessionLifetime)),
	}
	for _, rule := range o.Allow {
		opt.Allow = append(opt.Allow, sso.Rule{Groups: rule.Groups, Emails: rule.Emails, Role: api.Role(rule.Role), Entities: rule.Entities})
	}
	return opt
}

func (c *checker) consoleOIDC() {
	o := c.f.Host.Console.OIDC
	if o == nil {
		return
	}
	if err := o.Options().Check(c.f.Host.Console.Path); err != nil {
		c.bad("oidc: "+err.Error(), "host", "console", "oidc")
	}
	if o.SessionLifetime != nil && *o.SessionLifetime == 0 {
		c.bad("session_lifetime cannot be 0, because every session expires", "host", "console", "oidc", "session_lifetime")
	}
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

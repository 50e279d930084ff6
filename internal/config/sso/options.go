// Package sso has the settings of single sign-on, and decides from a provider's claims who a person is and what they may do.
package sso

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// CallbackPath is where the provider sends the browser back to, below the console's own path.
const CallbackPath = "/login/callback"

// Options describes an OpenID Connect provider. The fields are those of host.console.oidc in the config file.
type Options struct {
	Issuer   string
	ClientID string
	// ClientSecret is called at each login. It is nil for a public client.
	ClientSecret    func() (string, error)
	RedirectURL     string
	RootCAs         *x509.CertPool // nil: the system's
	Scopes          []string
	GroupsClaim     string
	SessionLifetime time.Duration
	Allow           []Rule
}

// Rule gives a role to the people who have one of its groups or verified addresses.
type Rule struct {
	Groups   []string
	Emails   []string // *@example.com stands for a domain
	Role     api.Role
	Entities []string // see api.Principal.Scopes
}

// roles are those that can use the console, from the weakest.
var roles = []api.Role{api.RoleRead, api.RoleOperate, api.RoleManage}

const maxSessionLifetime = 30 * 24 * time.Hour

// Check validates o for a console at consolePath. It does not contact the provider.
func (o *Options) Check(consolePath string) error {
	issuer, redirect := webURL(o.Issuer), webURL(o.RedirectURL)
	callback := strings.TrimSuffix(consolePath, "/") + CallbackPath
	switch {
	case issuer == nil || issuer.Scheme != "https" && !isLoopback(issuer.Hostname()):
		return fmt.Errorf("issuer must be the provider's https URL, or http on loopback, got %q", o.Issuer)
	case strings.Contains(issuer.Path, "/.well-known/"):
		return errors.New("issuer must end before /.well-known/")
	case o.ClientID == "":
		return errors.New("client_id is missing: register the console at the provider as a web application")
	case redirect == nil || redirect.Path != callback:
		return fmt.Errorf("redirect_url must be the console's public URL with the path %s, got %q", callback, o.RedirectURL)
	case o.SessionLifetime != 0 && (o.SessionLifetime < time.Second || o.SessionLifetime > maxSessionLifetime):
		return errors.New("session_lifetime must be 1s to 30d")
	case len(o.Allow) == 0:
		return errors.New("allow is empty, so nobody could log in: add a rule such as {groups: [ops], role: operate}")
	}
	for i, rule := range o.Allow {
		if err := rule.check(); err != nil {
			return fmt.Errorf("rule %d of allow: %w", i+1, err)
		}
	}
	return nil
}

var emailPattern = regexp.MustCompile(`^(\*|[^*@\s]+)@[^*@\s]+$`)

func (r *Rule) check() error {
	switch {
	case len(r.Groups)+len(r.Emails) == 0:
		return errors.New("it needs groups or emails")
	case slices.Contains(r.Groups, "") || slices.Contains(r.Groups, "*"):
		return errors.New("name each group in full")
	case !slices.Contains(roles, r.Role):
		return fmt.Errorf("role must be read, operate or manage, got %q", r.Role)
	case r.Entities != nil && len(r.Entities) == 0:
		return errors.New("entities is empty; leave it out to allow all")
	}
	for _, email := range r.Emails {
		if !emailPattern.MatchString(email) {
			return fmt.Errorf("%q must be an address, or *@example.com for a domain", email)
		}
	}
	for _, entity := range r.Entities {
		if broker.ParsePath(entity).Sub != broker.SubNone || model.CheckEntityName(strings.ReplaceAll(entity, "*", "x")) != nil {
			return fmt.Errorf("the entity %q must name queues, topics or subscriptions, with * as the only wildcard", entity)
		}
	}
	return nil
}

// webURL returns nil unless text is an absolute HTTP URL without credentials, query or fragment.
func webURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") {
		return nil
	}
	return u
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// UsesGroups reports whether a rule names a group.
func (o *Options) UsesGroups() bool {
	return slices.ContainsFunc(o.Allow, func(r Rule) bool { return len(r.Groups) > 0 })
}

func (o *Options) usesEmails() bool {
	return slices.ContainsFunc(o.Allow, func(r Rule) bool { return len(r.Emails) > 0 })
}

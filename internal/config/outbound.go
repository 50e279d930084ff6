package config

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/runner/push"
)

// Outbound is how the plugins of a host reach other services.
type Outbound struct {
	CA            string   `yaml:"ca"`                                 // PEM file, relative to the YAML file, trusted besides the system's CAs
	Proxy         string   `yaml:"proxy" ifblank:"calls use no proxy"` // "": none
	AllowNetworks []string `yaml:"allow_networks"`
	DenyNetworks  []string `yaml:"deny_networks" ifblank:"it denies none"`

	ProxyFiltersAddresses Switch `yaml:"proxy_filters_addresses"` // the operator vouches that Proxy rejects private addresses
}

// Push makes a plugin POST each message to a URL instead of running a module.
type Push struct {
	URL            string            `yaml:"url"`
	Headers        map[string]string `yaml:"headers"`
	SigningSecrets []string          `yaml:"signing_secrets" ifblank:"requests are not signed"`
	URLProperty    string            `yaml:"url_property"` // in place of URL
}

// PushOptions returns the options of a plugin that has the key push, without its secrets and client.
func (p *Plugin) PushOptions() push.Options {
	o := push.Options{
		URL: p.Push.URL, URLProperty: p.Push.URLProperty, Headers: p.Push.Headers, SigningSecrets: p.Push.SigningSecrets,
		Timeout: time.Duration(orZero(p.Limits.HTTPTime)),
	}
	for _, capability := range p.Capabilities {
		if g, ok := httpGrant(capability); ok {
			o.Grants = append(o.Grants, g)
		}
	}
	return o
}

func httpGrant(capability string) (outbound.Grant, bool) {
	text, isHTTP := strings.CutPrefix(capability, string(guest.ToHTTP))
	g, err := outbound.ParseGrant(text)
	return g, isHTTP && err == nil
}

// ProxyURL returns the proxy, or nil without one. Its error does not repeat the URL, which may hold a password.
func (o *Outbound) ProxyURL() (*url.URL, error) {
	if o.Proxy == "" {
		return nil, nil
	}
	u, err := url.Parse(o.Proxy)
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https", "socks5", "socks5h"}, u.Scheme) {
		return nil, errors.New("proxy must be an http, https or socks5 URL, such as http://proxy.internal:3128")
	}
	return u, nil
}

// Networks returns allow_networks. A single address counts as a range of one.
func (o *Outbound) Networks() ([]netip.Prefix, error) {
	return parseNetworks("allow_networks", o.AllowNetworks)
}

// DeniedNetworks is Networks for deny_networks.
func (o *Outbound) DeniedNetworks() ([]netip.Prefix, error) {
	return parseNetworks("deny_networks", o.DenyNetworks)
}

func parseNetworks(key string, texts []string) ([]netip.Prefix, error) {
	all := make([]netip.Prefix, len(texts))
	for i, text := range texts {
		ip, err := netip.ParseAddr(text)
		if err == nil {
			all[i] = netip.PrefixFrom(ip, ip.BitLen())
		} else if all[i], err = netip.ParsePrefix(text); err != nil {
			return nil, fmt.Errorf("%s has %q; write address ranges such as 10.0.0.0/8", key, text)
		}
	}
	return all, nil
}

// HTTP returns the limits of calls, with zero for those that are not stated.
func (l *Limits) HTTP() outbound.Limits {
	return outbound.Limits{
		Calls: orZero(l.HTTPCalls), Open: orZero(l.HTTPOpen), Request: int(orZero(l.HTTPRequest)), Response: int(orZero(l.HTTPResponse)),
		Time: time.Duration(orZero(l.HTTPTime)),
	}
}

func orZero[T any](v *T) (zero T) {
	if v == nil {
		return zero
	}
	return *v
}

func (c *checker) outbound() {
	h := &c.f.Host
	_, err := h.Outbound.ProxyURL()
	c.refuse(err, "host", "outbound", "proxy")
	_, err = h.Outbound.Networks()
	c.refuse(err, "host", "outbound", "allow_networks")
	_, err = h.Outbound.DeniedNetworks()
	c.refuse(err, "host", "outbound", "deny_networks")
	if h.Outbound.Proxy != "" && len(h.Outbound.DenyNetworks) > 0 {
		c.bad("deny_networks cannot be enforced with a proxy, which resolves the names; deny these ranges in the proxy",
			"host", "outbound", "deny_networks")
	}
	if h.Outbound.Proxy != "" && !bool(h.Outbound.ProxyFiltersAddresses) {
		c.noGrantOfAnyAddress()
	}
	const leastMemory = Size(guest.MinBudget)
	c.refuse(notBelow(h.MemoryBudget, leastMemory, "memory_budget must be at least "+leastMemory.String()), "host", "memory_budget")
	c.refuse(notBelow(h.CacheSize, 1<<20, "cache_size must be at least 1MiB"), "host", "cache_size")
	c.refuse(notBelow(h.CompileMemory, leastMemory, "compile_memory must be at least "+leastMemory.String()), "host", "compile_memory")
	c.refuse(notBelow(h.CompileTime, second, "compile_time must be at least 1s"), "host", "compile_time")
	if least := Size(256 << 10); h.LogStorage != nil && *h.LogStorage != 0 && *h.LogStorage < least {
		c.bad(fmt.Sprintf("log_storage must be 0 or at least %v", least), "host", "log_storage")
	}
}

// noGrantOfAnyAddress rejects http:https://*, which the host cannot confine to public addresses when a proxy resolves the names.
func (c *checker) noGrantOfAnyAddress() {
	for i := range c.f.Plugins {
		for j, capability := range c.f.Plugins[i].Capabilities {
			if g, ok := httpGrant(capability); ok && g.AnyPublic() {
				c.bad("http:https://* could reach private addresses through host.outbound.proxy; if the proxy refuses them, set host.outbound.proxy_filters_addresses: on",
					"plugins", i, "capabilities", j)
			}
		}
	}
}

// postponement checks how plugin i treats unavailable destinations.
func (c *checker) postponement(i int) {
	p := &c.f.Plugins[i]
	c.oneOf(p.OnUnavailable, []string{"postpone", "fail"}, "plugins", i, "on_unavailable")
	c.refuse(notBelow(p.MaxPostponement, second, "max_postponement must be at least 1s; to never postpone, set on_unavailable: fail"),
		"plugins", i, "max_postponement")
	c.atLeast(p.MaxUnanswered, 1, "plugins", i, "max_unanswered")
	if p.MaxUnanswered != nil && p.OnUnavailable == "fail" {
		c.bad("max_unanswered has no effect with on_unavailable: fail, where the queue's max_delivery_count bounds all attempts", "plugins", i, "max_unanswered")
	}
	for j, status := range p.UnavailableStatuses {
		if status < 400 || status > 599 {
			c.bad(fmt.Sprintf("unavailable_statuses has %d; list HTTP statuses from 400 to 599", status), "plugins", i, "unavailable_statuses", j)
		}
	}
}

// push checks plugin i, which has the key push.
func (c *checker) push(i int) {
	p := &c.f.Plugins[i]
	for _, key := range []struct {
		name   string
		stated bool
	}{
		{"source", p.Source != ""},
		{"batch_wait", p.BatchWait != nil},
		{"top", orZero(p.Top) > 1},
		{"instances", p.Instances != ""},
		{"max_invocations", p.MaxInvocations != nil},
		{"config", len(p.Config) > 0},
		{"args", len(p.Args) > 0},
		{"env", len(p.Env) > 0},
		{"capabilities", len(p.Capabilities) > 0 && p.Push.URLProperty == ""},
	} {
		if key.stated {
			c.bad(fmt.Sprintf("%s does not apply to a push plugin, which runs no module; remove it, or remove push", key.name), "plugins", i, key.name)
		}
	}
	if p.Limits != (Limits{HTTPTime: p.Limits.HTTPTime}) {
		c.bad("the only limit of a push plugin is http_time, the timeout of a request", "plugins", i, "limits")
	}
	if p.Push.URLProperty != "" {
		c.messageURLs(i)
	} else if p.Push.URL == "" {
		c.bad("push needs url, or url_property to take the URL from each message", "plugins", i, "push")
	} else if req, err := outbound.NewRequest("POST", p.Push.URL, nil); err != nil {
		c.refuse(fmt.Errorf("push.url: %w", err), "plugins", i, "push", "url")
	} else if password, _ := req.URL.User.Password(); len(push.SecretsIn(req.URL.User.Username()+":"+password)) > 0 { // a slash in it would change the host
		c.bad(`push.url can have ${NAME} only in its path and query; for a password use headers: {Authorization: "Basic ${NAME}"}`, "plugins", i, "push", "url")
	}
	req := &model.HTTPRequest{Header: http.Header{}}
	c.secretsDeclared(i, push.SecretsIn(p.Push.URL), "url")
	c.secretsDeclared(i, p.Push.SigningSecrets, "signing_secrets")
	for _, name := range slices.Sorted(maps.Keys(p.Push.Headers)) {
		value := p.Push.Headers[name]
		c.refuse(outbound.AddHeader(req, name, value), "plugins", i, "push", "headers", name)
		c.secretsDeclared(i, push.SecretsIn(value), "headers", name)
		if strings.HasPrefix(value, "env:") || strings.HasPrefix(value, "file:") {
			c.bad("this header would be sent as written; declare the secret under secrets: and write ${NAME} here", "plugins", i, "push", "headers", name)
		}
	}
}

// messageURLs checks plugin i, which has push.url_property.
func (c *checker) messageURLs(i int) {
	p := &c.f.Plugins[i]
	switch name := p.Push.URLProperty; {
	case p.Push.URL != "":
		c.bad("push has both url and url_property; remove one", "plugins", i, "push", "url_property")
	case broker.SystemProperty(name) || broker.TraceProperty(name) || strings.Contains(name, "://"):
		c.bad("url_property must be the name of one of the sender's properties, such as url", "plugins", i, "push", "url_property")
	case len(p.Capabilities) == 0:
		c.bad(`url_property needs a grant; for any public HTTPS address add capabilities: ["http:https://*"] to the plugin`, "plugins", i, "push", "url_property")
	}
	for j, capability := range p.Capabilities {
		if !strings.HasPrefix(capability, string(guest.ToHTTP)) {
			c.bad("the only capabilities of a push plugin are http: grants, such as http:https://*", "plugins", i, "capabilities", j)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Push.Headers)) {
		c.refuse(push.CheckSharedHeader(name, p.Push.Headers[name]), "plugins", i, "push", "headers", name)
	}
}

// secretsDeclared rejects names that are not among the secrets of plugin i. It repeats only a name that cannot be a secret itself.
func (c *checker) secretsDeclared(i int, names []string, at ...any) {
	for _, name := range names {
		if _, declared := c.f.Plugins[i].Secrets[name]; declared {
			continue
		}
		text := fmt.Sprintf("the secret %s is not declared; add secrets: {%[1]s: env:%[1]s} to the plugin", name)
		if checkSecretName(name) != nil || strings.HasPrefix(name, "whsec_") {
			text = "write the name of a secret here, and declare it in the plugin as secrets: {NAME: env:VARIABLE}"
		}
		c.bad(text, append([]any{"plugins", i, "push"}, at...)...)
	}
}

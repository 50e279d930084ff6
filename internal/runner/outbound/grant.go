package outbound

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Origin is the destination of a call. Circuit breakers and grants are keyed by it.
type Origin struct {
	Scheme string // http or https
	Host   string // a lower-case name, or an IP address in its canonical form
	Port   int
}

var defaultPorts = map[string]int{"http": 80, "https": 443}

// OriginOf returns the destination of u. Its error does not repeat u, which may hold a secret.
func OriginOf(u *url.URL) (Origin, error) {
	o := Origin{Scheme: u.Scheme, Host: strings.TrimSuffix(u.Hostname(), "."), Port: defaultPorts[u.Scheme]}
	if o.Port == 0 || u.Opaque != "" {
		return Origin{}, errors.New("the URL must begin with https:// or http://")
	}
	if text := u.Port(); text != "" {
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil || port == 0 {
			return Origin{}, errors.New("the port must be 1 to 65535")
		}
		o.Port = int(port)
	}
	if ip, err := netip.ParseAddr(o.Host); err == nil && ip.Zone() == "" {
		o.Host = ip.Unmap().String()
		return o, nil
	}
	if !validName(o.Host) {
		return Origin{}, errors.New("the host must be an IP address or a DNS name in ASCII (use punycode for others)")
	}
	o.Host = strings.ToLower(o.Host)
	return o, nil
}

func validName(name string) bool {
	invalid := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
	}
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || strings.ContainsFunc(label, invalid) {
			return false
		}
	}
	return len(name) <= 253
}

// String is the origin as a URL, without a default port.
func (o Origin) String() string {
	address := net.JoinHostPort(o.Host, strconv.Itoa(o.Port))
	return o.Scheme + "://" + strings.TrimSuffix(address, ":"+strconv.Itoa(defaultPorts[o.Scheme]))
}

func (o Origin) isIP() bool {
	_, err := netip.ParseAddr(o.Host)
	return err == nil
}

// Grant allows calls to one origin, to the subdomains of its host, or to any public HTTPS address.
type Grant struct {
	Origin
	Subdomains bool // it was written with *. in front of the host, and does not cover the host itself
}

var anyPublic = Grant{Origin: Origin{Scheme: "https", Host: "*", Port: 443}}

// AnyPublic reports whether g is https://*, which allows every host and port, but only at a public address. It does not cover a grant that names a
// host, because that one can allow a private address.
func (g Grant) AnyPublic() bool { return g == anyPublic }

// ParseGrant reads what follows http: in a capability, such as https://api.example.com, https://*.example.com:8443 or https://*.
func ParseGrant(text string) (Grant, error) {
	if text == anyPublic.String() {
		return anyPublic, nil
	}
	scheme, rest, _ := strings.Cut(text, "://")
	rest, subdomains := strings.CutPrefix(rest, "*.")
	u, err := url.Parse(scheme + "://" + rest)
	if err != nil || rest == "" {
		return Grant{}, errors.New("write a scheme and a host, as in http:https://api.example.com")
	}
	if strings.Contains(rest, "*") {
		return Grant{}, errors.New("* is allowed only in front of a domain, as in http:https://*.example.com, or as http:https://* for any public HTTPS address and port")
	}
	origin, err := OriginOf(u)
	if err != nil {
		return Grant{}, err
	}
	g := Grant{origin, subdomains}
	switch {
	case u.User != nil || strings.Trim(u.Path, "/") != "" || strings.ContainsAny(rest, "?#"):
		return Grant{}, fmt.Errorf("a grant covers a whole host and has no user, path or query: write http:%s", g)
	case subdomains && origin.isIP():
		return Grant{}, errors.New("*. cannot stand in front of an IP address")
	}
	return g, nil
}

// String is the grant as ParseGrant reads it.
func (g Grant) String() string {
	if g.Subdomains {
		return strings.Replace(g.Origin.String(), "://", "://*.", 1)
	}
	return g.Origin.String()
}

// Covers reports whether g allows every call that other allows.
func (g Grant) Covers(other Grant) bool {
	if g == other {
		return true
	}
	return g.Subdomains && g.Scheme == other.Scheme && g.Port == other.Port && !other.isIP() && strings.HasSuffix(other.Host, "."+g.Host)
}

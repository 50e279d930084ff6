package outbound

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"parley/sdk/abi"
)

// urlParts splits a URL into its scheme, userinfo with the @, host and port, path, query and fragment, without checking them.
var urlParts = regexp.MustCompile(`(?s)^([a-zA-Z]+://)([^/?#]*@)?([^/?#]*)([^?#]*)([^#]*)(.*)$`)

// userinfoText matches an escape, or a character that browsers accept in a user or password and net/url does not. A backslash is not among them:
// browsers read it as a slash, so they would see another host.
var userinfoText = regexp.MustCompile(`%[[:xdigit:]]{2}|[ "%<>\[\]^\x60{|}[:^ascii:]]`)

// ParseURL parses a URL, and percent-encodes its user, password and path as browsers do. The error is an ErrInvalid, and repeats nothing of the URL.
func ParseURL(rawURL string) (*url.URL, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		if u, err = parseByParts(rawURL); err != nil {
			return nil, err
		}
	}
	u.RawPath = abi.EscapePath(u.RawPath)
	return u, nil
}

// parseByParts adds one part at a time, to find the one at fault. The errors of net/url quote text that may be a password.
func parseByParts(rawURL string) (u *url.URL, err error) {
	parts := urlParts.FindStringSubmatch(rawURL)
	if parts == nil {
		return nil, fmt.Errorf("%w: the URL must begin with https:// or http://", ErrInvalid)
	}
	parts[2] = userinfoText.ReplaceAllStringFunc(parts[2], func(text string) string {
		if len(text) > 1 && text[0] == '%' {
			return text
		}
		return url.PathEscape(text)
	})
	for i, problem := range []string{
		"user or password has a backslash or a control character; percent-encode it",
		"host or port is malformed; in a password, percent-encode /, ? and #",
		"path has a control character, or a % that begins no escape; percent-encode it",
		"query has a control character; percent-encode it",
		"fragment has a % that begins no escape; percent-encode it",
	} {
		if u, err = url.Parse(strings.Join(parts[1:i+3], "")); err != nil {
			return nil, fmt.Errorf("%w: the URL's %s", ErrInvalid, problem)
		}
	}
	return u, nil
}

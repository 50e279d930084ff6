package sso

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Claims is the JSON of an ID token or a UserInfo response.
type Claims map[string]any

func (c Claims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// isTrue also accepts a string, as Cognito sends, and Entra's "1".
func (c Claims) isTrue(name string) bool {
	value := fmt.Sprint(c[name])
	return strings.EqualFold(value, "true") || value == "1"
}

// find follows a path such as realm_access.roles. A name may itself have dots, as Auth0's https://example.com/groups does.
func (c Claims) find(path string) any {
	if value, ok := c[path]; ok {
		return value
	}
	for i, char := range path {
		if char == '.' {
			if value := findIn(c[path[:i]], path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// pathMismatch is what a path finds in a list of which no item has the rest of the path.
type pathMismatch struct{}

// findIn follows a path into an object, or into each item of a list.
func findIn(parent any, path string) any {
	switch parent := parent.(type) {
	case map[string]any:
		return Claims(parent).find(path)
	case []any:
		var found []any
		for _, item := range parent {
			if value := findIn(item, path); value != nil {
				found = append(found, value)
			}
		}
		if len(found) == 0 && len(parent) > 0 {
			return pathMismatch{}
		}
		return found
	}
	return nil
}

// verifiedEmail returns "" unless the provider vouches for the address. Entra does that with xms_edov.
func (c Claims) verifiedEmail() string {
	if c.isTrue("email_verified") || c.isTrue("xms_edov") {
		return lowerASCII(c.text("email"))
	}
	return ""
}

// isPersonalGoogleAccount reports an account that no Workspace manages. Anyone who once had an address at a company can keep one under it.
func (c Claims) isPersonalGoogleAccount() bool {
	return strings.TrimPrefix(c.text("iss"), "https://") == "accounts.google.com" && c.text("hd") == ""
}

// lowerASCII leaves other letters alone, because Unicode would turn the Kelvin sign into the k of somebody else's address.
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}

// groupsIn reads a list, a single value, or the keys of an object, as Zitadel sends. A string is never split: names have commas and spaces.
func groupsIn(claim any) (groups []string, hasUnreadable bool) {
	switch value := claim.(type) {
	case pathMismatch:
		return nil, true
	case string:
		return []string{value}, false
	case float64:
		return []string{strconv.FormatFloat(value, 'f', -1, 64)}, false
	case map[string]any:
		for _, member := range value {
			if _, isObject := member.(map[string]any); !isObject { // the keys are one group's fields, such as id and name
				return nil, true
			}
		}
		return slices.Sorted(maps.Keys(value)), false
	case []any:
		for _, item := range value {
			if _, isObject := item.(map[string]any); isObject {
				hasUnreadable = true
				continue
			}
			names, unreadable := groupsIn(item)
			groups, hasUnreadable = append(groups, names...), hasUnreadable || unreadable
		}
	}
	return groups, hasUnreadable
}

// groups returns the groups at path. If the account has others that cannot be read, problem gives the cause and the remedy.
func (c Claims) groups(path string) (groups []string, problem string) {
	groups, hasUnreadable := groupsIn(c.find(path))
	hasOverage := c.find("_claim_names."+path) != nil || path == "groups" && c.isTrue("hasgroups")
	switch {
	case hasUnreadable:
		problem = fmt.Sprintf("groups_claim %q does not lead to names: for groups that are objects, end it with their field, as in groups.name", path)
	case hasOverage && len(groups) == 0:
		problem = "the account has too many groups for a token: have the provider send only those assigned to this application, or use app roles"
	}
	return groups, problem
}

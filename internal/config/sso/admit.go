package sso

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
)

// person is what the rules see of somebody.
type person struct {
	name     string
	email    string // only a verified one
	inDomain bool   // the address shows membership of its domain
	groups   []string

	groupsProblem string // why groups is incomplete
}

// Admit returns the principal for the claims of a verified ID token, or broker.ErrForbidden. The matching rules add up.
// userInfo is called for what the token lacks.
func (o *Options) Admit(token Claims, userInfo func() (Claims, error)) (api.Principal, error) {
	who, err := o.identify(token, userInfo)
	if err != nil {
		return api.Principal{}, err
	}
	granted := o.grant(&who)
	if who.groupsProblem != "" && o.groupsCouldChange(granted, who) {
		return api.Principal{}, broker.ErrForbidden.With("cannot read the groups of %s; %s", who.name, who.groupsProblem)
	}
	if granted.Role == "" {
		return api.Principal{}, broker.ErrForbidden.With("no rule of host.console.oidc.allow admits %s%s", who.name, o.explainDenial(&who))
	}
	return granted, nil
}

// groupsCouldChange reports whether who would be granted something else as a member of every group.
func (o *Options) groupsCouldChange(granted api.Principal, who person) bool {
	who.groups = nil
	for _, rule := range o.Allow {
		who.groups = append(who.groups, rule.Groups...)
	}
	most := o.grant(&who)
	most.WeakerRoles = granted.WeakerRoles // seeing less than one might is no reason to be locked out
	return !SameAccess(most, granted)
}

// grant returns no role if no rule matches.
func (o *Options) grant(who *person) (granted api.Principal) {
	var entities []string // of this role and the stronger ones
	for _, role := range slices.Backward(roles) {
		before, coversAll := len(entities), false
		for _, rule := range o.Allow {
			if rule.Role == role && rule.matches(who) {
				entities, coversAll = slices.Concat(entities, rule.Entities), coversAll || len(rule.Entities) == 0
			}
		}
		slices.Sort(entities)
		if entities = slices.Compact(entities); coversAll {
			entities = nil
		} else if len(entities) == before {
			continue
		}
		switch {
		case granted.Role == "":
			granted = api.Principal{Name: api.UserPrefix + who.name, Role: role, Scopes: entities}
		case granted.WeakerRoles == nil:
			granted.WeakerRoles = map[string][]string{string(role): entities}
		default:
			granted.WeakerRoles[string(role)] = entities
		}
		if coversAll {
			break
		}
	}
	return granted
}

// SameAccess reports whether a and b have the same roles on the same entities.
func SameAccess(a, b api.Principal) bool {
	return a.Role == b.Role && slices.Equal(a.Scopes, b.Scopes) && maps.EqualFunc(a.WeakerRoles, b.WeakerRoles, slices.Equal)
}

func (o *Options) groupsClaim() string { return cmp.Or(o.GroupsClaim, "groups") }

func (o *Options) identify(token Claims, userInfo func() (Claims, error)) (who person, err error) {
	who = person{email: token.verifiedEmail(), inDomain: !token.isPersonalGoogleAccount()}
	who.groups, who.groupsProblem = token.groups(o.groupsClaim())
	lacksGroups := o.UsesGroups() && len(who.groups) == 0
	var info Claims
	if lacksGroups || who.email == "" {
		mayAffectRole := lacksGroups || o.usesEmails()
		if info, err = userInfo(); err != nil && mayAffectRole {
			return who, err
		}
	}
	groups, problem := info.groups(o.groupsClaim())
	if infoHasGroups := len(groups) > 0 || problem != ""; lacksGroups && infoHasGroups {
		who.groups, who.groupsProblem = groups, problem
	}
	who.email = cmp.Or(who.email, info.verifiedEmail())
	who.name = cmp.Or(who.email, unverifiedName(token, info))
	return who, nil
}

// unverifiedName ends with a hash of the subject, because people can often choose the rest, and could pose as a colleague.
func unverifiedName(token, info Claims) string {
	var name string
	for _, claim := range []string{"preferred_username", "email", "upn", "name", "sub"} {
		name = cmp.Or(name, token.text(claim), info.text(claim))
	}
	return fmt.Sprintf("%.100s#%.4x", name, sha256.Sum256([]byte(token.text("sub"))))
}

func (r *Rule) matches(who *person) bool {
	for _, email := range r.Emails {
		domain, isDomain := strings.CutPrefix(lowerASCII(email), "*")
		if lowerASCII(email) == who.email || isDomain && who.inDomain && strings.HasSuffix(who.email, domain) {
			return true
		}
	}
	return slices.ContainsFunc(r.Groups, func(group string) bool { return slices.Contains(who.groups, group) })
}

const shownGroups = 20

// explainDenial says what the provider sent about the person. It reveals no rule.
func (o *Options) explainDenial(who *person) (text string) {
	switch {
	case !o.UsesGroups():
	case len(who.groups) > 0:
		text = fmt.Sprintf("; the account's groups include %.100q", who.groups[:min(len(who.groups), shownGroups)])
	default:
		text = fmt.Sprintf("; the provider sent no groups in the claim %q: check its mapping, and groups_claim and scopes", o.groupsClaim())
	}
	if o.usesEmails() && who.email == "" {
		text += "; the provider sent no address with email_verified"
	}
	return text
}

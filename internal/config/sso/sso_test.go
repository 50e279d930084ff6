package sso

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/api"
)

func example() Options {
	return Options{Issuer: "https://id.example", ClientID: "parley", RedirectURL: "https://ops.example/p/login/callback", Allow: []Rule{
		{Groups: []string{"staff", "42", "CN=a b,DC=c"}, Emails: []string{"*@Corp.example"}, Role: api.RoleRead},
		{Groups: []string{"shop"}, Role: api.RoleOperate, Entities: []string{"shop*"}},
		{Groups: []string{"bank"}, Role: api.RoleOperate, Entities: []string{"bank*"}},
		{Emails: []string{"Kim@x.example"}, Role: api.RoleManage},
	}}
}

func TestAdmit(t *testing.T) {
	const down = "down"
	const reader = `"email": "a@corp.example", "email_verified": true, `
	const objects = `"groups": [{"id": "1", "name": "shop"}, {"id": "2"}, {"name": "bank"}]`
	for _, c := range []struct{ claim, token, userInfo, want string }{
		{token: `"groups": ["staff", "shop", "bank"]`, want: "operate [bank* shop*] map[read:[]]"},
		{token: `"groups": ["shop"]`, want: "operate [shop*] map[] <nil>"},
		{token: `"email": "kim@x.example", "xms_edov": "1", "groups": ["staff", "shop"]`, want: "manage [] map[] <nil>"},
		{token: `"email": "kim@x.example", "xms_edov": "0"`, want: "no rule"},
		{token: `"groups": "CN=a b,DC=c"`, want: "read []"},
		{token: `"groups": [null, 42]`, want: "read []"},
		{token: `"groups": {"staff": {"1": "org"}}`, want: "read []"},
		{token: `"groups": "ex staff"`, want: "no rule"},
		{token: `"groups": ["/staff"]`, want: `groups include ["/staff"]`},
		{token: `"groups": []`, userInfo: `"groups": ["shop"]`, want: "operate [shop*]"},
		{claim: "https://a.example/groups", token: `"https://a.example/groups": ["staff"]`, want: "read []"},
		{claim: "resource_access.my.app.roles", token: `"resource_access": {"my.app": {"roles": ["staff"]}}`, want: "read []"},
		{claim: "roles", token: `"groups": ["staff"]`, want: `no groups in the claim "roles"`},
		{claim: "groups.name", token: objects, want: "operate [bank* shop*]"},
		{claim: "groups.name", userInfo: objects, want: "operate [bank* shop*]"},
		{claim: "groups.name", token: reader + `"groups": []`, want: "read []"},
		{claim: "orgs.teams.id", token: `"orgs": [{"teams": []}, {"teams": [{"id": 42}]}]`, want: "read []"},
		{claim: "groups.title", token: reader + objects, want: "does not lead to names"},
		{token: reader + objects, want: "as in groups.name"},
		{userInfo: reader + objects, want: "as in groups.name"},
		{token: reader + `"groups": {"name": "shop"}`, want: "as in groups.name"},
		{token: `"groups": ["shop", {"name": "bank"}]`, want: "as in groups.name"},
		{token: reader + `"_claim_names": {"groups": "src1"}`, want: "too many groups"},
		{token: reader + `"hasgroups": true`, want: "too many groups"},
		{token: reader + `"hasgroups": true`, userInfo: `"groups": "shop"`, want: "operate [shop*]"},
		{claim: "roles", token: reader + `"hasgroups": true`, want: "read []"},
		{token: `"email": "kim@x.example", "xms_edov": true, "hasgroups": true`, want: "manage"},
		{token: `"_claim_names": {"groups": "src1"}`, want: "too many groups"},
		{token: `"email": "KIM@x.example", "email_verified": "true"`, want: "user:kim@x.example manage"},
		{token: `"email": "kim@x.example", "xms_edov": true`, want: "manage"},
		{userInfo: `"email": "kim@x.example", "email_verified": true`, want: "manage"},
		{token: `"email": "kim@x.example"`, want: "no address with email_verified"},
		{token: `"email": "kim@x.example", "email_verified": "false"`, want: "no rule"},
		{token: `"email": "kim@x.example"`, userInfo: `"email": "b@x.example", "email_verified": true`, want: "no rule"},
		{token: `"email": "\u212aim@x.example", "email_verified": true`, want: "no rule"},
		{token: `"email": "kim@x.example", "sub": "7", "groups": "staff"`, want: "user:kim@x.example#7902699b read"},
		{token: `"email": "a@corp.example", "email_verified": true`, want: "read []"},
		{token: `"email": "a@notcorp.example", "email_verified": true`, want: "no rule"},
		{token: `"email": "a@corp.example", "email_verified": true, "iss": "https://accounts.google.com"`, want: "no rule"},
		{token: `"email": "a@corp.example", "email_verified": true, "iss": "accounts.google.com", "hd": "corp.example"`, want: "read []"},
		{token: `"email": "a@corp.example", "email_verified": true`, userInfo: down, want: down},
		{token: `"email": "a@corp.example", "email_verified": true, "groups": "shop"`, userInfo: down, want: "operate"},
	} {
		parse := func(members string) (claims Claims) {
			if err := json.Unmarshal([]byte("{"+members+"}"), &claims); err != nil {
				t.Fatal(err)
			}
			return claims
		}
		o := example()
		o.GroupsClaim = c.claim
		p, err := o.Admit(parse(c.token), func() (Claims, error) {
			if c.userInfo == down {
				return nil, errors.New(down)
			}
			return parse(c.userInfo), nil
		})
		if got := fmt.Sprintln(p.Name, p.Role, p.Scopes, p.WeakerRoles, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestCheck(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"<nil>":                     func(o *Options) { o.Issuer = "http://[::1]:5556/dex" },
		"https URL":                 func(o *Options) { o.Issuer = "http://id.example" },
		"must end before":           func(o *Options) { o.Issuer += "/.well-known/openid-configuration" },
		"client_id":                 func(o *Options) { o.ClientID = "" },
		"path /p/login/callback":    func(o *Options) { o.RedirectURL = "https://ops.example/login/callback" },
		"1s to 30d":                 func(o *Options) { o.SessionLifetime = maxSessionLifetime + 1 },
		"nobody":                    func(o *Options) { o.Allow = nil },
		"rule 2 of allow: it needs": func(o *Options) { o.Allow[1].Groups = nil },
		"in full":                   func(o *Options) { o.Allow[1].Groups = []string{"*"} },
		`got "deploy"`:              func(o *Options) { o.Allow[0].Role = api.RoleDeploy },
		"read, operate or manage":   func(o *Options) { o.Allow[0].Role = api.RoleSend },
		"for a domain":              func(o *Options) { o.Allow[0].Emails = []string{"*corp.example"} },
		"entities is empty":         func(o *Options) { o.Allow[0].Entities = []string{} },
		"must name queues":          func(o *Options) { o.Allow[0].Entities = []string{"q/$DeadLetterQueue"} },
	} {
		o := example()
		if change(&o); !strings.Contains(fmt.Sprint(o.Check("/p/")), want) {
			t.Errorf("got %v, want %q", o.Check("/p/"), want)
		}
	}
}

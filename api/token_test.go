package api

import "testing"

func TestScopes(t *testing.T) {
	for _, c := range []struct {
		scope, path string
		want        bool
	}{
		{"orders", "orders", true},
		{"orders", "orders2", false},
		{"orders", "Orders", false},
		{"orders", "orders/eu", false},
		{"orders*", "orders/eu", true},
		{"orders", "orders/$DeadLetterQueue", true},
		{"orders", "orders/$transfer/$deadletterqueue", true},
		{"orders", "orders/Subscriptions/billing/$DeadLetterQueue", true},
		{"orders/subscriptions/bill*", "orders/Subscriptions/billing", true},
		{"orders/Subscriptions/billing", "orders", false},
		{"orders/Subscriptions/billing", "orders/Subscriptions/audit", false},
		{"*-dev", "prod/Subscriptions/x-dev", false},
		{"*Queue", "prod/$DeadLetterQueue", false},
		{"a*b*c", "a-b-b-c", true},
		{"a*b*c", "a-c-b", false},
		{"ab*bc", "abc", false},
		{"*", "", false},
	} {
		p := Principal{Role: RoleManage, Scopes: []string{c.scope}}
		if got := p.Can(PermissionRead, c.path); got != c.want || (p.Check(PermissionRead, c.path) == nil) != c.want {
			t.Errorf("scope %q, path %q: got %v, want %v", c.scope, c.path, got, c.want)
		}
	}
	if (Principal{}).Can(PermissionRead, "q") {
		t.Error("the zero principal may read")
	}
}

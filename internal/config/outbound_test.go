package config

import (
	"strings"
	"testing"
)

func TestMessageURLsAndTheGrantOfAnyAddress(t *testing.T) {
	t.Parallel()
	const anywhere, proxy = `capabilities: ["http:https://*"], `, "host: {outbound: {proxy: 'http://proxy.test:3128'"
	for _, c := range []struct{ host, plugin, want string }{
		{"", anywhere + "push: {url_property: url, headers: {User-Agent: shop}}", ""},
		{"", "push: {url_property: url}", `add capabilities: ["http:https://*"]`},
		{"", "push: {}", "push needs url, or url_property"},
		{"", anywhere + "push: {url: 'https://a.test'}", "capabilities does not apply"},
		{"", anywhere + "push: {url: 'https://a.test', url_property: url}", "both url and url_property"},
		{"", anywhere + "push: {url_property: 'https://a.test'}", "must be the name"},
		{"", "capabilities: [state], push: {url_property: url}", "only capabilities of a push plugin"},
		{"", anywhere + "secrets: {K: 'env:K'}, push: {url_property: url, headers: {X-Key: '${K}'}}", "would give its secret to every destination"},
		{"", `capabilities: ["http:http://*"], source: p`, "any public HTTPS address"},
		{proxy + "}}", anywhere + "push: {url_property: url}", "proxy_filters_addresses: on"},
		{proxy + "}}", anywhere + "source: p", "proxy_filters_addresses: on"},
		{proxy + ", proxy_filters_addresses: on}}", anywhere + "source: p", ""},
		{"", "source: p, max_unanswered: 0", "max_unanswered"},
		{"", "source: p, max_unanswered: 2, on_unavailable: fail", "has no effect"},
	} {
		_, err := Parse("f.yaml", []byte(c.host+"\nplugins: [{name: p, queue: q, "+c.plugin+"}]"))
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s %s: got %v, want %q", c.host, c.plugin, err, c.want)
		}
	}
}

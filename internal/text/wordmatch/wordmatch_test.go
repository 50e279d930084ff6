package wordmatch

import "testing"

func TestFind(t *testing.T) {
	t.Parallel()
	const whole = "(whole)"
	for _, c := range [][3]string{
		{"al@example.com", `{"to":"al@example.com"}`, whole},
		{"al@example.com", "to=al@example.com, cc=<x>", whole},
		{"al@example.com", "no user 'al@example.com'", whole},
		{"al@example.com", "sal@example.com and al@example.com", whole},
		{"al@example.com", "to sal@example.com and val@example.com", "sal@example.com"},
		{"al@example.com", "al@example.com.au", "al@example.com.au"},
		{"al@example.com", `"write to al@example.com."`, whole},
		{"al@example.com", "ask al@example.com... or not", whole},
		{"al@example.com", "x.al@example.com", "x.al@example.com"},
		{"al@example.com", "x+al@example.com", "x+al@example.com"},
		{"al@example.com", "éal@example.com", "éal@example.com"},
		{"brien@example.com", "o'brien@example.com", "o'brien@example.com"},
		{"al@example.com", "d’al@example.com", "d’al@example.com"},
		{"al", "al@example.com", "al@example.com"},
		{"cust-42", "cust-420", "cust-420"},
		{"cust-42", "cust-42-b", "cust-42-b"},
		{"cust-42", "cust-42_b", "cust-42_b"},
		{"cust-42", "/customers/cust-42/orders", whole},
		{"cust-42", "\xffcust-42\xff", whole},
		{"cust-42", "cust-4", ""},
		{"jose", "jose\u0301", "jose\u0301"},
		{"jos", `"jos\u00e9"`, `jos\u00e9`},
		{"a a", "ba a a", whole},
		{"card declined", "discard declined", "discard declined"},
		{"customer=", "customer=ada", whole},
		{"*cust-42*", "xcust-420", whole},
		{"cust-42*", "cust-420", whole},
		{"cust-42*", "xcust-420", "xcust-420"},
		{"*@example.com", "sal@example.com", whole},
		{"*@example.com", "sal@example.com.au", "sal@example.com.au"},
		{"*", "anything", ""},
		{"* *", "any thing", ""},
		{"**", "2 ** 3", whole},
		{"", "anything", ""},
	} {
		isWhole, got := Parse(c[0]).Find(c[1])
		if isWhole {
			got = whole
		}
		if got != c[2] {
			t.Errorf("%q in %q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

package near

import (
	"testing"

	"parley/broker"
)

func TestName(t *testing.T) {
	known := []string{"orders", "billing", "//shop/Orders", "a", "web2", "web1"}
	for got, want := range map[string]string{
		"ordres": "orders", "order": "orders", "Orders": "orders", "biling": "billing", "//shop/orders": "//shop/Orders", "A": "a",
		"web3": "web1", "b": "", "hooks": "", "": "", "ord": "", "orders": "",
	} {
		if n := Name(got, known); n != want {
			t.Errorf("%q: got %q, want %q", got, n, want)
		}
	}
}

func TestMissing(t *testing.T) {
	for _, c := range []struct {
		ref   broker.Ref
		known []string
		want  string
	}{
		{broker.Ref{Kind: broker.KindQueue, Name: "ordres"}, []string{"orders"}, `there is no queue "ordres" in namespace "shop"; did you mean "orders"?`},
		{broker.Ref{Kind: broker.KindMessageType, Name: "x"}, []string{"orders"}, `there is no message type "x" in namespace "shop"; parley type list shows what it has`},
		{broker.Ref{Kind: broker.KindQueue, Name: "orders/$DLQ"}, []string{"orders"}, `there is no queue "orders/$DLQ" in namespace "shop"; the path of dead letters is 'QUEUE/$DeadLetterQueue'`},
		{broker.Ref{Kind: broker.KindQueue, Name: "orders/"}, []string{"orders"}, `there is no queue "orders/"; put a path that holds a $ in quotes: 'orders/$DeadLetterQueue'`},
		{broker.Ref{Kind: broker.KindQueue, Name: "x"}, nil, `there is no queue "x" in namespace "shop", nor any other queue: check --namespace, or define it with parley apply`},
	} {
		fact, hint := missing(c.ref, "shop", c.known)
		if got := fact + hint; got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

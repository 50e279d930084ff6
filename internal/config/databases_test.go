package config

import (
	"strings"
	"testing"
	"time"
)

func TestDatabaseMistakesNameTheRemedy(t *testing.T) {
	const shop = `databases: [{name: shop, url: "env:DB"`
	const plugin = "\nqueues: [{name: q}]\nplugins: [{name: p, queue: q, source: p.wasm, capabilities: ["
	for text, want := range map[string]string{
		`databases: [{name: shop}]`:                           "url is missing",
		`databases: [{name: shop, url: "postgres://u:pw@h"}]`: "must be env:VARIABLE or file:PATH",
		`databases: [{name: "a b", url: "env:DB"}]`:           "letters, digits",
		shop + `}, {name: shop, url: "env:DB"}]`:              "defined twice",
		shop + `, outbox_queues: [a]}]`:                       "without outbox: on",
		shop + `, outbox: on, outbox_queues: []}]`:            "remove the key to allow all",
		shop + `, max_connections: 3}]`:                       "three for itself",
		shop + `, max_connections: 0}]`:                       "must be 4 to",
		shop + `, horizon: 1s}]`:                              "twice host.lease",
		shop + `, inbox_retention: 1m}]`:                      "at least 2m",
		shop + `}]` + plugin + `"database:shops"]}]`:          `did you mean "shop"`,
		shop + `}]` + plugin + `"database:*"]}]`:              "letters, digits",

		shop + `}, {name: b, url: "env:B"}]` + plugin + `"database:shop", "database:b"]}]`: "only one database",
	} {
		if _, err := Parse("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), ":pw@") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	if f, err := Environment("").ParseEntities("request", []byte(shop+"}]"+plugin+`"database:shop"]}]`)); err != nil || f.Databases != nil || f.Plugins != nil {
		t.Errorf("a remote document must lose its databases and plugins: %v", err)
	}
	if f, err := Parse("f.yaml", []byte(shop+"}]\nhost: {lease: 1m}")); err != nil || f.Horizon(0) != 2*time.Minute {
		t.Errorf("the default horizon must grow with the lease: %v", err)
	}
}

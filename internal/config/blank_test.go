package config

import (
	"strings"
	"testing"
)

func TestABlankKeyIsRejectedIfItsAbsenceIsDangerous(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"host:\n  require_signature:":                                          "f:2: require_signature is blank, so unsigned plugins run",
		"host: {require_signature: ~}":                                         "require_signature is blank",
		"host: {api: {listen: ':1', tls_cert: , tls_key: }}":                   "tls_cert is blank, so the API uses plain HTTP",
		"host: {outbound: {deny_networks: }}":                                  "deny_networks is blank",
		"host: {redis: ''}":                                                    "redis is blank",
		"namespace:":                                                           "namespace is blank",
		"queues: [{name: q, durable: }]":                                       "durable is blank",
		"queues: [&q {name: q, max_size: }, {<<: *q, name: r}]":                "max_size is blank",
		"queues: [{name: q, jobs: {keep_input: }}]":                            "keep_input is blank",
		"topics: [{name: t, subscriptions: [{name: s, rules: }]}]":             "rules is blank, so it gets every message",
		"plugins: [{name: p, queue: q, capabilities: }]":                       "capabilities is blank",
		"plugin_templates: [{name: t-*, queue: {rate_limit: }}]":               "rate_limit is blank",
		"databases: [{name: d, url: 'env:D', outbox: on, outbox_queues: }]":    "outbox_queues is blank",
		"environments: {prod: {host: {require_signature: }}}":                  "require_signature is blank",
		"environments: {prod: }":                                               "environment prod is blank",
		"environments: {prod: {}, other: {host: {require_signature: }}}":       "",
		"plugins:\nqueues:\nhost: {drain: , api: {tls_cert: '', tls_key: ''}}": "",
		"queues: [{name: q, lock_duration: , forward_to: ''}]":                 "",
	} {
		if !strings.HasPrefix(text, "environments") {
			text += "\nenvironments: {prod: {}}"
		}
		_, err := Environment("prod").Parse("f", []byte(text))
		wantRejection(t, text, err, want)
	}
}

// wantRejection checks that err has the text want, or is nil if want is "".
func wantRejection(t *testing.T, file string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", file, err, want)
	}
}

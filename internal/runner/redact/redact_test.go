package redact

import "testing"

// TestReferencesAreNoPasswords: what stands before @ is the user and password of any other address.
func TestReferencesAreNoPasswords(t *testing.T) {
	var s Redactor
	for text, want := range map[string]string{
		"oci://ghcr.io/shop/orders:1@sha256:00 and redis://a:b@c": "oci://ghcr.io/shop/orders:1@sha256:00 and redis://***@c",
		"oci://anna:sesame@ghcr.io/shop/orders:1@sha256:00":       "oci://***@ghcr.io/shop/orders:1@sha256:00",
		"redis://a/b:c@sha256:00":                                 "redis://***@sha256:00",
	} {
		if got := s.Redact(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

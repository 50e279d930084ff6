package webhook

import (
	"testing"
	"time"
)

func TestASignedDeliveryIsVerified(t *testing.T) {
	body, inBody, inHeaders := []byte(`{"id": "b", "type": "paid"}`), Delivery{"b", "paid"}, Delivery{"h", "push"}
	for _, c := range []struct {
		options     Options
		given, want Delivery
		rejected    Delivery
	}{
		{Options{Provider: "github"}, inHeaders, inHeaders, Delivery{}},
		{Options{Provider: "stripe"}, Delivery{}, inBody, Delivery{ID: "h"}},
		{Options{Provider: "standard-webhooks"}, Delivery{ID: "h"}, Delivery{"h", "paid"}, inHeaders},
		{Options{Provider: "hmac", Algorithm: "sha512", EventHeader: "X-Event"}, Delivery{Event: "push"}, Delivery{Event: "push"}, inHeaders},
	} {
		c.options.Secrets = []string{"c2VjcmV0"}
		v, err := New(c.options)
		if err != nil {
			t.Fatal(err)
		}
		header, _ := v.Sign(c.given, body, time.Now())
		if got, err := v.Verify(header, body, time.Now()); err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v; want %+v", c.options.Provider, got, err, c.want)
		}
		if _, err := v.Sign(c.rejected, body, time.Now()); (err == nil) != (c.rejected == Delivery{}) {
			t.Errorf("%s: the error for %+v is %v", c.options.Provider, c.rejected, err)
		}
	}
}

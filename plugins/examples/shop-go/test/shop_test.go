//go:build example

package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"parley/sdk/parleytest"
)

var order = map[string]any{"email": "ada@example.com", "item": "lamp", "cents": 2500}

type shop struct {
	*parleytest.Dev
	t *testing.T
}

func startShop(t *testing.T) shop {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "parcel-1") }))
	t.Cleanup(api.Close)
	s := shop{parleytest.Start(t, parleytest.Options{FreshDatabases: true, Mocks: map[string]string{"http://127.0.0.1:8492": api.URL}}), t}
	s.expectSQL(`\i ../schema.sql`, "")
	return s
}

func (s shop) expectSQL(command, want string) {
	s.t.Helper()
	output, err := exec.Command("psql", "-qAtc", command, s.DatabaseURL("shop")).CombinedOutput()
	if got := strings.TrimSpace(string(output)); err != nil || got != want {
		s.t.Fatalf("%s gives %q, want %q; %v", command, got, want, err)
	}
}

func TestAPaidOrderIsShippedAndKeepsItsLamp(t *testing.T) {
	s := startShop(t)
	job := s.StartJob("shop", "checkout", order)
	job.Signal("paid", nil)
	s.Advance(31 * time.Minute)
	var result struct{ Invoice, Parcel string }
	if job.Result(&result); result.Invoice != "/invoices/"+job.ID+".txt" || result.Parcel != "parcel-1" {
		t.Errorf("the result is %+v", result)
	}
	s.expectSQL("SELECT count(order_id) FROM stock", "1")
}

func TestAnUnpaidOrderFreesItsLampAfter30Minutes(t *testing.T) {
	s := startShop(t)
	job := s.StartJob("shop", "checkout", order)
	s.Advance(31 * time.Minute)
	if state := job.State(); state.Error.Message != "not paid in time" {
		t.Errorf("the job is %+v", state)
	}
	s.expectSQL("SELECT count(order_id) FROM stock", "0")
}

func TestTheWarehouseReleasesTheReservationOfACancelledOrder(t *testing.T) {
	s := startShop(t)
	job := s.StartJob("shop", "checkout", order)
	s.Advance(time.Minute)
	s.expectSQL("SELECT count(reservation) FROM stock", "1")
	job.Cancel()
	s.Advance(time.Minute)
	s.expectSQL("SELECT count(reservation) FROM stock", "0")
}

func TestWebhooksOrderAndPayAndTheOwnerGetsADigest(t *testing.T) {
	s := startShop(t)
	s.DeliverWebhook("orders", parleytest.Delivery{ID: "o-1", Body: order})
	s.DeliverWebhook("payments", parleytest.Delivery{Body: []byte(`{"type": "payment.succeeded", "order": "o-1"}`)})
	s.Advance(61 * time.Minute)
	if mail := s.Peek("mail"); len(mail) != 1 || mail[0].Body != "Sold: lamp" {
		t.Errorf("the queue mail has %+v", mail)
	}
}

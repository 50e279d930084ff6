package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"
	"time"
)

// Sign returns the headers with which the sender would make a delivery, for a test. It rejects a field of d that the sender has no header for.
func (v *Verifier) Sign(d Delivery, body []byte, now time.Time) (http.Header, error) {
	header, timestamp := http.Header{}, strconv.FormatInt(now.Unix(), 10)
	signature := func(prefix string) string {
		mac := hmac.New(v.hash, v.keys[0])
		mac.Write(append([]byte(prefix), body...))
		return hex.EncodeToString(mac.Sum(nil))
	}
	id, idHeader, eventHeader := cmp.Or(d.ID, rand.Text()), "", ""
	switch v.options.Provider {
	case "stripe":
		header.Set("Stripe-Signature", "t="+timestamp+",v1="+signature(timestamp+"."))
	case "standard-webhooks":
		idHeader = "Webhook-Id"
		header.Set("Webhook-Timestamp", timestamp)
		header.Set("Webhook-Signature", "v1,"+signature(id+"."+timestamp+"."))
	default:
		idHeader, eventHeader = v.options.IDHeader, v.options.EventHeader
		header.Set(v.options.SignatureHeader, signature(""))
	}
	switch {
	case d.ID != "" && idHeader == "":
		return nil, errors.New("its sender has no header for the id; put that in the body, or leave it out")
	case d.Event != "" && eventHeader == "":
		return nil, errors.New("its sender has no header for the event; put that in the body, or leave it out")
	}
	if idHeader != "" {
		header.Set(idHeader, id)
	}
	if d.Event != "" {
		header.Set(eventHeader, d.Event)
	}
	return header, nil
}

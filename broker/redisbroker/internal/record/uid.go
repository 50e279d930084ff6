package record

import (
	"crypto/rand"
	"encoding/base64"
	"strings"
)

// uidProperty holds the uid in a header. It is a system property, because stored headers have no field for it.
const uidProperty = "parley.uid"

// NewUID returns 96 random bits as 16 characters. size_of in scripts/lib/entry.lua has a fast path for this length.
func NewUID() string {
	var bits [12]byte
	var text [16]byte
	_, _ = rand.Read(bits[:]) // never fails
	base64.RawURLEncoding.Encode(text[:], bits[:])
	return string(text[:])
}

// WithUID appends a uid to the rest of a header.
func WithUID(rest, uid string) string { return withProperty(rest, uidProperty, uid) }

// deliveryProperty has the digest of an idempotency key, for scripts/lazy/delivery.lua.
const deliveryProperty = "parley.delivery"

// WithDelivery appends a key that a purge forgets to the rest of a header, unless it is "": its digest, a dot, and its queue or topic.
func WithDelivery(rest, delivery string) string {
	if delivery == "" {
		return rest
	}
	return withProperty(rest, deliveryProperty, delivery)
}

// DeliveryIn returns what WithDelivery has added to a list of properties, or "".
func DeliveryIn(properties string) string {
	_, after, _ := strings.Cut("&"+properties, "&"+deliveryProperty+"=")
	digest, _, _ := strings.Cut(after, "&")
	return digest
}

// senderProperty has the owner of a scheduled message, for cancel.lua.
const senderProperty = "parley.sender"

// WithSender appends the owner of a scheduled message to the rest of a header. The caller must append the uid next.
func WithSender(rest, owner string) string { return withProperty(rest, senderProperty, Escape(owner)) }

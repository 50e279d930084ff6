package httpapi_test

import (
	"testing"

	"parley/internal/server/httpapi"
)

func TestAnIntegerOutOfRangeIsRejectedWithTheRemedy(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const big, remedy = `"big":18446744073709551615`, "out of range (-9223372036854775808 to 9223372036854775807): send it as a string"
	x.rejects(422, "InvalidValue", remedy, "POST /v1/queues/shop/messages", "a", "Parley-Properties: {"+big+"}")
	x.rejects(422, "InvalidValue", remedy, "POST /v1/queues/shop/cloudevents", `{"specversion":"1.0","id":"1","source":"s","type":"t",`+big+"}",
		"Content-Type: application/cloudevents+json")
}

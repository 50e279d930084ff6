package remote

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"parley/broker"
)

// MessageIDsHeader carries broker.MessageIDs, encoded as a query. A host that does not know it rejects the request.
const MessageIDsHeader = "Parley-Message-Ids"

func writeMessageIDs(ctx context.Context, header http.Header) {
	values := url.Values{}
	for seq, id := range broker.MessageIDs(ctx) {
		values.Set(strconv.FormatInt(seq, 10), id)
	}
	if len(values) > 0 {
		header.Set(MessageIDsHeader, values.Encode())
	}
}

// WithMessageIDs returns ctx with the ids that a request expects.
func WithMessageIDs(ctx context.Context, header http.Header) (context.Context, error) {
	malformed := broker.ErrInvalid.With("the header %s must have the form NUMBER=ID&NUMBER=ID", MessageIDsHeader)
	values, err := url.ParseQuery(header.Get(MessageIDsHeader))
	if err != nil {
		return ctx, malformed
	}
	ids := map[int64]string{}
	for number := range values {
		seq, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return ctx, malformed
		}
		ids[seq] = values.Get(number)
	}
	return broker.WithMessageIDs(ctx, ids), nil
}

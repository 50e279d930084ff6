package outbound

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"golang.org/x/net/http/httpguts"

	"parley/internal/model"
	"parley/sdk/abi"
)

// hostOwned are the headers that describe the connection or the framing. Client libraries set some of them, so they are dropped and not rejected.
var hostOwned = map[string]bool{
	"Host": true, "Connection": true, "Keep-Alive": true, "Proxy-Connection": true, "Proxy-Authorization": true, "Te": true, "Trailer": true,
	"Transfer-Encoding": true, "Upgrade": true, "Content-Length": true, "Expect": true,
}

// nonASCII is what many servers reject in a request line.
var nonASCII = regexp.MustCompile(`[^[:ascii:]]+`)

// NewRequest checks the method and URL of a request. An empty method is GET. The error is an ErrInvalid.
func NewRequest(method, rawURL string, body []byte) (*model.HTTPRequest, error) {
	method = cmp.Or(method, http.MethodGet)
	if !httpguts.ValidHeaderFieldName(method) || method == http.MethodConnect { // both are tokens
		return nil, fmt.Errorf("%w: the method must be one word, such as POST, and not CONNECT", ErrInvalid)
	}
	u, err := ParseURL(rawURL)
	if err != nil {
		return nil, err
	}
	if _, err := OriginOf(u); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if strings.Contains(u.RawQuery, " ") { // it would split the request line
		return nil, fmt.Errorf("%w: the query has a space; percent-encode it", ErrInvalid)
	}
	u.RawQuery = nonASCII.ReplaceAllStringFunc(u.RawQuery, abi.EscapePath)
	return &model.HTTPRequest{Method: method, URL: u, Header: http.Header{}, Body: body}, nil
}

// AddHeader adds a header to req, unless the host owns it. The error is an ErrInvalid, and never repeats the value.
func AddHeader(req *model.HTTPRequest, name, value string) error {
	if !httpguts.ValidHeaderFieldName(name) {
		return fmt.Errorf("%w: a header name is empty, or has a space, colon or control character", ErrInvalid)
	}
	name = http.CanonicalHeaderKey(name)
	if !httpguts.ValidHeaderFieldValue(value) {
		return fmt.Errorf("%w: the value of the header %s has a line break or another control character", ErrInvalid, name)
	}
	if !hostOwned[name] {
		req.Header[name] = append(req.Header[name], value)
	}
	return nil
}

func requestSize(req *model.HTTPRequest) int {
	n := len(req.URL.Host) + len(req.URL.Path) + len(req.URL.RawQuery) + len(req.Body)
	for name, values := range req.Header {
		for _, v := range values {
			n += len(name) + len(v)
		}
	}
	return n
}

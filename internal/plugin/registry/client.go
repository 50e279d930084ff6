package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
	"oras.land/oras-go/v2/registry/remote/retry"

	"parley/broker"
	"parley/internal/plugin/signature"
)

// patience is the timeout of one push or pull. It allows for the largest module over a slow link.
const patience = 10 * time.Minute

// answer is the default timeout for a registry's response headers. A starting host waits that long even if it has a cached module.
const answer = 30 * time.Second

// again is the library's retry policy, except that a call that timed out is not retried.
var again = &retry.GenericPolicy{
	Retryable: func(resp *http.Response, err error) (bool, error) {
		if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
			return false, err
		}
		return retry.DefaultPredicate(resp, err)
	},
	Backoff: retry.DefaultBackoff, MinWait: 200 * time.Millisecond, MaxWait: 3 * time.Second, MaxRetry: 5,
}

// Client accesses OCI registries with the credentials that docker login has stored. The zero value is ready to use.
type Client struct {
	PlainHTTP bool          // use plain HTTP for remote registries too, not only for local ones
	Answer    time.Duration // timeout for a registry's response headers; 0: 30 s
}

// repository is the repository that holds the artifact ref.
type repository struct {
	*remote.Repository
	ref   Reference
	login *login
}

// open returns the repository of ref without connecting.
func (c Client) open(ref Reference) (*repository, error) {
	login := &login{}
	repo, err := remote.NewRepository(ref.name())
	if err != nil {
		return nil, broker.ErrInvalid.With("%s: %v", ref, err)
	}
	repo.PlainHTTP = c.PlainHTTP || ref.local()
	repo.Client = &auth.Client{
		Client: c.http(), Cache: auth.NewCache(), Credential: login.credential,
		Header: http.Header{"User-Agent": {"parley"}},
	}
	return &repository{repo, ref, login}, nil
}

// http returns the HTTP client for registry calls.
func (c Client) http() *http.Client {
	line := http.DefaultTransport.(*http.Transport).Clone()
	line.ResponseHeaderTimeout = cmp.Or(c.Answer, answer)
	return &http.Client{Transport: &retry.Transport{Base: line, Policy: func() retry.Policy { return again }}}
}

// manifest fetches the manifest under a tag or digest, of at most limit bytes, and returns its digest too.
func (r *repository) manifest(ctx context.Context, version string, limit int64) (text []byte, found string, err error) {
	d, body, err := r.Manifests().FetchReference(ctx, version)
	if err != nil {
		return nil, "", r.explain(err, "the manifest of "+version)
	}
	defer func() { _ = body.Close() }()
	if strings.HasPrefix(d.MediaType, "text/html") {
		return nil, "", badResponse("%s: the registry sent a web page instead of the manifest of %s", r.ref, version)
	}
	if d.Size > limit {
		return nil, "", broker.ErrInvalid.With("%s: the manifest of %s has %d bytes, more than the %d that are read", r.ref, version, d.Size, limit)
	}
	if text, err = content.ReadAll(body, d); err != nil {
		return nil, "", r.explain(err, "the manifest "+d.Digest.String())
	}
	found = signature.DigestOf(text)
	if _, tag := digest.Parse(version); tag == nil && found != version {
		return nil, "", badResponse("%s: the registry sent a manifest with the digest %s", r.ref, found)
	}
	if !json.Valid(text) {
		return nil, "", badResponse("%s: the manifest of %s is not JSON", r.ref, version)
	}
	return text, found, nil
}

// blob fetches the blob that d describes and verifies it against d.
func (r *repository) blob(ctx context.Context, d ocispec.Descriptor) ([]byte, error) {
	what := fmt.Sprintf("the blob %s of %d bytes", d.Digest, d.Size)
	body, err := r.Blobs().Fetch(ctx, d)
	if err != nil {
		return nil, r.explain(err, what)
	}
	defer func() { _ = body.Close() }()
	data, err := content.ReadAll(body, d)
	if err != nil {
		return nil, r.explain(err, what)
	}
	return data, nil
}

// query matches a URL's query string, to keep it out of logged errors. A registry redirects pulls to storage with a signed URL, whose query lets
// anybody read the module for a while.
var query = regexp.MustCompile(`(https?://[^\s"?]*)\?[^\s"]*`)

// explain adds to err the artifact, what was requested, and a remedy.
func (r *repository) explain(err error, what string) error {
	explained := r.describe(err, what)
	if answer, ok := errors.AsType[*errcode.ErrorResponse](err); ok && answer.StatusCode/100 == 4 &&
		answer.StatusCode != http.StatusRequestTimeout && answer.StatusCode != http.StatusTooManyRequests {
		return clientError{explained}
	}
	return explained
}

// clientError is a 4xx response that will not change with time. Many registries give 400, 401 or 403 for what they do not have.
type clientError struct{ error }

func (e clientError) Unwrap() error { return e.error }

// Refused reports whether err is a lasting 4xx response. For the signatures of a readable artifact, it usually means that there are none.
func Refused(err error) bool { return errors.As(err, &clientError{}) }

func (r *repository) describe(err error, what string) error {
	said := query.ReplaceAllString(err.Error(), "$1?…")
	var answer *errcode.ErrorResponse
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s: %s did not come in time: %s", r.ref, what, said)
	case errors.Is(err, errdef.ErrNotFound):
		return broker.ErrUnknownModule.With("%s: the registry does not have %s", r.ref, what)
	case errors.As(err, &answer) && (answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden):
		return fmt.Errorf("%s: the registry rejects the credentials (%d): %s", r.ref, answer.StatusCode, r.login.remedy(r.ref.Host))
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%s: the registry uses HTTP without TLS: pass --plain-http to allow that", r.ref)
	case errors.Is(err, auth.ErrBasicCredentialNotFound):
		return fmt.Errorf("%s: the registry asks for credentials: %s", r.ref, r.login.remedy(r.ref.Host))
	case errors.As(err, &answer), errors.As(err, new(*url.Error)):
		return fmt.Errorf("%s: %s: %s", r.ref, what, said)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, new(*net.OpError)): // not the artifact's fault, so a host may use its last pull
		return fmt.Errorf("%s: the registry sent less than %s: %s", r.ref, what, said)
	}
	return badResponse("%s: the registry sent something else than %s: %s", r.ref, what, said)
}

// responseError is an ErrInvalid about the response instead of the artifact, such as a maintenance page.
type responseError struct{ error }

func (e responseError) Unwrap() error { return e.error }

func badResponse(format string, args ...any) error {
	return responseError{broker.ErrInvalid.With(format, args...)}
}

// Unavailable reports whether an error of a Client says nothing about the artifact, so that a later call may succeed.
func Unavailable(err error) bool {
	return err != nil && (errors.As(err, &responseError{}) || !errors.As(err, new(*broker.Error)))
}

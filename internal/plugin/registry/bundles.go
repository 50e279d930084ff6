package registry

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"parley/broker"
	"parley/internal/plugin/signature"
)

// predicateAnnotation distinguishes a signature from an attestation in the manifest of a bundle.
const predicateAnnotation = "dev.sigstore.bundle.predicateType"

// Limits of the search for bundles: pages of referrers that are listed, and referrers that are fetched, the last ones.
const (
	maxReferrerPages = 16
	maxReferrers     = 32
)

// bundles fetches the signatures that cosign 3 attaches to a manifest as OCI referrers.
func (r *repository) bundles(ctx context.Context, manifest []byte) ([]broker.ModuleSignature, error) {
	referrers, err := r.bundleReferrers(ctx)
	if err != nil {
		return nil, err
	}
	var all []broker.ModuleSignature
	for _, d := range referrers[max(0, len(referrers)-maxReferrers):] {
		found, err := r.bundle(ctx, d, manifest)
		if Unavailable(err) && !Refused(err) {
			return nil, err
		}
		all = append(all, found...) // a deleted or malformed referrer hides no other
	}
	return all[max(0, len(all)-maxSignatures):], nil
}

// bundleReferrers lists the referrers that may hold a signature.
func (r *repository) bundleReferrers(ctx context.Context) (all []ocispec.Descriptor, err error) {
	r.ReferrerListMaxPages = maxReferrerPages
	list := func() error {
		return r.Referrers(ctx, ocispec.Descriptor{Digest: digest.Digest(r.ref.Digest)}, "", func(page []ocispec.Descriptor) error {
			all = append(all, slices.DeleteFunc(page, func(d ocispec.Descriptor) bool { return !maySign(&d) })...)
			return nil
		})
	}
	if err = list(); rejected(err) { // the library tries the fallback tag only after a 404
		_ = r.SetReferrersCapability(false) // fails only if it is already set
		err = list()
	}
	if err != nil && !rejected(err) {
		return nil, r.explain(err, "the list of its referrers")
	}
	return all, nil
}

// rejected reports whether a registry has answered with an error other than overload, as those without the referrers API do in many ways.
func rejected(err error) bool {
	var answer *errcode.ErrorResponse
	overloaded := []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	return errors.As(err, &answer) && !slices.Contains(overloaded, answer.StatusCode)
}

// maySign reports whether a referrer is worth fetching. Some lists omit annotations, and give the media type of the config as the artifact type.
func maySign(d *ocispec.Descriptor) bool {
	predicate := d.Annotations[predicateAnnotation]
	return (predicate == "" || predicate == signature.SignPredicate) &&
		(strings.HasPrefix(d.ArtifactType, signature.BundleType) || d.ArtifactType == ocispec.MediaTypeEmptyJSON || d.ArtifactType == "")
}

// bundle returns the signatures of manifest in one referrer, and none if that is something else.
func (r *repository) bundle(ctx context.Context, referrer ocispec.Descriptor, manifest []byte) ([]broker.ModuleSignature, error) {
	text, _, err := r.manifest(ctx, referrer.Digest.String(), maxSignaturesManifest)
	var m ocispec.Manifest
	if err != nil || json.Unmarshal(text, &m) != nil || len(m.Layers) != 1 {
		return nil, err
	}
	if layer := m.Layers[0]; !strings.HasPrefix(layer.MediaType, signature.BundleType) || layer.Size > signature.MaxBundleBytes {
		return nil, nil
	}
	if text, err = r.blob(ctx, m.Layers[0]); err != nil {
		return nil, err
	}
	found, _ := signature.ParseBundle(text, manifest)
	return found, nil
}

package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"

	"parley/internal/plugin/signature"
)

// attachBundle attaches a signed in-toto statement about the digest subject to ref, as cosign 3 does.
func (s *server) attachBundle(ref Reference, by *signature.Signer, predicate, subject string) {
	s.t.Helper()
	check := func(err error) {
		s.t.Helper()
		if err != nil {
			s.t.Fatal(err)
		}
	}
	const mediaType, payloadType = "application/vnd.dev.sigstore.bundle.v0.3+json", "application/vnd.in-toto+json"
	statement := fmt.Appendf(nil, `{"_type":"https://in-toto.io/Statement/v1","subject":[{"digest":{"sha256":%q}}],"predicateType":%q}`, strings.TrimPrefix(subject, "sha256:"), predicate)
	made, err := by.Sign(fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(payloadType), payloadType, len(statement), statement))
	check(err)
	text, err := json.Marshal(map[string]any{
		"mediaType": mediaType, "dsseEnvelope": map[string]any{"payload": statement, "payloadType": payloadType, "signatures": []any{map[string]any{"sig": made}}},
	})
	check(err)
	repo, err := Client{}.open(ref)
	check(err)
	repo.SkipReferrersGC = true
	layer := content.NewDescriptorFromBytes(mediaType, text)
	check(repo.store(s.t.Context(), layer, text))
	signed, err := repo.Resolve(s.t.Context(), ref.Digest)
	check(err)
	_, err = oras.PackManifest(s.t.Context(), repo.Repository, oras.PackManifestVersion1_1, mediaType, oras.PackManifestOptions{Subject: &signed, Layers: []ocispec.Descriptor{layer}})
	check(err)
}

func TestCosign3Bundles(t *testing.T) {
	const sign = "https://sigstore.dev/cosign/sign/v1"
	s := serve(t)
	module := []byte("\x00asm")
	ref, other := s.push("shop/orders:1", module), s.push("shop/orders:2", []byte("\x00asm other"))
	by, signerKey := signer(t)
	s.attachBundle(ref, by, sign, ref.Digest)
	by, attesterKey := signer(t)
	s.attachBundle(ref, by, "https://cosign.sigstore.dev/attestation/vuln/v1", ref.Digest)
	by, replayedKey := signer(t)
	s.attachBundle(ref, by, sign, other.Digest)

	for _, status := range []int{http.StatusNotFound, http.StatusMethodNotAllowed} { // of the referrers API
		s.lie = func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if strings.Contains(r.URL.Path, "/referrers/") {
				w.WriteHeader(status)
				return
			}
			honest.ServeHTTP(w, r)
		}
		a, err := Client{}.Pull(t.Context(), ref)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := signature.Parse(signature.Format(a.Signatures)) // as plugin pull writes them
		if err != nil {
			t.Fatal(err)
		}
		trusts := func(code []byte, k signature.Key) bool {
			_, err := signature.Check(signature.Module{SHA256: strings.TrimPrefix(signature.DigestOf(code), "sha256:")}, stored, []signature.Key{k})
			return err == nil
		}
		if !trusts(module, signerKey) {
			t.Errorf("%d: the signature is not accepted", status)
		}
		if trusts(module, attesterKey) || trusts(module, replayedKey) || trusts([]byte("\x00asm other"), signerKey) {
			t.Errorf("%d: an attestation, or a signature of another artifact, is accepted", status)
		}
	}
}

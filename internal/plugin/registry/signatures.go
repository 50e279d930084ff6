package registry

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"

	"parley/broker"
	"parley/internal/plugin/signature"
)

// The media type and annotation that cosign uses for signatures.
const (
	payloadType         = "application/vnd.dev.cosign.simplesigning.v1+json"
	signatureAnnotation = "dev.cosignproject.cosign/signature"
)

// Limits on an artifact's signatures: how many of the latest are examined, and the size of their manifest, which may include other tools'
// certificates.
const (
	maxSignatures         = 8
	maxSignaturesManifest = 1 << 20
)

// signatures fetches a manifest's signatures in both of cosign's formats, and converts them to the form that is stored with a module.
func (r *repository) signatures(ctx context.Context, manifest []byte) ([]broker.ModuleSignature, error) {
	tagged, tagError := r.tagged(ctx, manifest)
	if tagError != nil && !Refused(tagError) {
		return nil, tagError
	}
	bundled, err := r.bundles(ctx, manifest)
	if err == nil && len(bundled) == 0 {
		err = tagError
	}
	return append(tagged, bundled...), err
}

// tagged fetches the signatures under the tag that cosign 2 and Sign write.
func (r *repository) tagged(ctx context.Context, manifest []byte) ([]broker.ModuleSignature, error) {
	layers, err := r.signed(ctx)
	if err != nil {
		return nil, err
	}
	var all []broker.ModuleSignature
	for _, layer := range layers[max(0, len(layers)-maxSignatures):] {
		made, err := base64.StdEncoding.DecodeString(layer.Annotations[signatureAnnotation])
		if layer.MediaType != payloadType || err != nil || len(made) == 0 || layer.Size > signature.MaxPayloadBytes {
			continue // a layer that is not a signature
		}
		payload, err := r.blob(ctx, layer)
		if err != nil {
			return nil, err
		}
		all = append(all, broker.ModuleSignature{Signature: made, Payload: payload, Manifest: manifest})
	}
	return all, nil
}

// signed returns the layers under the signature tag, or none if the tag does not exist.
func (r *repository) signed(ctx context.Context) ([]ocispec.Descriptor, error) {
	text, _, err := r.manifest(ctx, r.ref.signatures(), maxSignaturesManifest)
	if errors.Is(err, broker.ErrUnknownModule) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var m ocispec.Manifest
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, broker.ErrInvalid.With("%s: the manifest of its signatures is no JSON: %v", r.ref, err)
	}
	return m.Layers, nil
}

// Signed is an artifact with its signatures, but without its module.
type Signed struct {
	Reference         // with its digest
	SHA256     string // of the module, in hexadecimal
	Signatures []broker.ModuleSignature
}

// Signatures fetches the signatures of an artifact without its module. The errors are those of Pull.
func (c Client) Signatures(ctx context.Context, ref Reference) (*Signed, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	repo, manifest, layer, err := c.find(ctx, ref)
	if err != nil {
		return nil, err
	}
	s := &Signed{Reference: repo.ref, SHA256: layer.Digest.Encoded()}
	s.Signatures, err = repo.signatures(ctx, manifest)
	return s, err
}

// Sign adds a signature to those that an artifact has, unless one by the same key is there. The errors are those of Pull.
func (c Client) Sign(ctx context.Context, ref Reference, by *signature.Signer) (*Signed, error) {
	s, err := c.Signatures(ctx, ref)
	if err != nil {
		return nil, err
	}
	if _, err := signature.Check(signature.Module{SHA256: s.SHA256}, s.Signatures, []signature.Key{by.Key()}); err == nil {
		return s, nil
	}
	payload := signature.Payload(s.name(), s.Digest)
	made, err := by.Sign(payload)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	repo, err := c.open(s.Reference)
	if err != nil {
		return nil, err
	}
	return s, repo.sign(ctx, payload, made)
}

// sign rewrites an artifact's signature manifest with one more signature.
func (r *repository) sign(ctx context.Context, payload, made []byte) error {
	layers, err := r.signed(ctx)
	if err != nil && !Refused(err) {
		return err
	}
	layer := content.NewDescriptorFromBytes(payloadType, payload)
	if err := r.store(ctx, layer, payload); err != nil {
		return err
	}
	layer.Annotations = map[string]string{signatureAnnotation: base64.StdEncoding.EncodeToString(made)}
	layers = append(layers, layer)
	about := ocispec.Image{RootFS: ocispec.RootFS{Type: "layers"}} // the OCI config, which cosign extends when it adds a signature
	for _, l := range layers {
		about.RootFS.DiffIDs = append(about.RootFS.DiffIDs, l.Digest)
	}
	text, err := json.Marshal(about)
	if err != nil {
		return err
	}
	_, err = r.tag(ctx, r.ref.signatures(), ocispec.MediaTypeImageConfig, text, layers)
	return err
}

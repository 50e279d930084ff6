package registry

import (
	"bytes"
	"context"
	"encoding/json"
	"path"

	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/plugin/signature"
)

// configType is the media type of an artifact's OCI config.
const configType = "application/vnd.wasm.config.v0+json"

// wasmConfig is the OCI config of a core module.
type wasmConfig struct {
	Created      string   `json:"created"` // always the same, so that the same module has the same digest
	Architecture string   `json:"architecture"`
	OS           string   `json:"os"`
	LayerDigests []string `json:"layerDigests"`
}

// Push stores a module under the tag of ref, and returns ref with the digest that it has there.
func (c Client) Push(ctx context.Context, ref Reference, module []byte) (Reference, error) {
	if ref.Tag == "" || ref.Digest != "" {
		return ref, broker.ErrInvalid.With("%s: push needs a tag, not a digest: write oci://HOST/REPOSITORY:TAG", ref)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	repo, err := c.open(ref)
	if err != nil {
		return ref, err
	}
	layer := content.NewDescriptorFromBytes(signature.ModuleType, module)
	layer.Annotations = map[string]string{ocispec.AnnotationTitle: path.Base(ref.Repository) + ".wasm"} // the file that oras pull writes
	about, err := json.Marshal(wasmConfig{"1970-01-01T00:00:00Z", "wasm", "wasip1", []string{layer.Digest.String()}})
	if err != nil {
		return ref, err
	}
	if err := repo.store(ctx, layer, module); err != nil {
		return ref, err
	}
	ref.Digest, err = repo.tag(ctx, ref.Tag, configType, about, []ocispec.Descriptor{layer})
	return ref, err
}

// store uploads a blob, unless it already exists.
func (r *repository) store(ctx context.Context, d ocispec.Descriptor, data []byte) error {
	there, err := r.Blobs().Exists(ctx, d)
	if err == nil && !there {
		err = r.Blobs().Push(ctx, d, bytes.NewReader(data))
	}
	if err != nil {
		return r.explain(err, "the upload of "+d.Digest.String())
	}
	return nil
}

// tag uploads a config and a manifest of already uploaded layers, and returns the manifest's digest.
func (r *repository) tag(ctx context.Context, tag, configType string, about []byte, layers []ocispec.Descriptor) (string, error) {
	d := content.NewDescriptorFromBytes(configType, about)
	if err := r.store(ctx, d, about); err != nil {
		return "", err
	}
	manifest, err := json.Marshal(ocispec.Manifest{Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: ocispec.MediaTypeImageManifest, Config: d, Layers: layers})
	if err != nil {
		return "", err
	}
	stored, err := oras.TagBytes(ctx, r.Repository, ocispec.MediaTypeImageManifest, manifest, tag)
	if err != nil {
		return "", r.explain(err, "the upload of the manifest")
	}
	return stored.Digest.String(), nil
}

// Artifact is what was pulled.
type Artifact struct {
	Reference  // with its digest
	Module     []byte
	Signatures []broker.ModuleSignature // not verified
}

// Pull fetches a module with its signatures. It returns ErrUnknownModule if the artifact does not exist, and ErrInvalid if it holds no module, is too large,
// or does not match its digests. If only the signatures cannot be fetched, it returns the artifact with the error.
func (c Client) Pull(ctx context.Context, ref Reference) (*Artifact, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	repo, manifest, layer, err := c.find(ctx, ref)
	if err != nil {
		return nil, err
	}
	if layer.Size < 0 || layer.Size > config.MaxModuleBytes {
		return nil, broker.ErrInvalid.With("%s: its module has %d bytes, more than the limit of %d", repo.ref, layer.Size, config.MaxModuleBytes)
	}
	a := &Artifact{Reference: repo.ref}
	if a.Module, err = repo.blob(ctx, layer); err != nil {
		return nil, err
	}
	a.Signatures, err = repo.signatures(ctx, manifest)
	return a, err
}

// find opens an artifact's repository and resolves its reference.
func (c Client) find(ctx context.Context, ref Reference) (repo *repository, manifest []byte, layer ocispec.Descriptor, err error) {
	if repo, err = c.open(ref); err == nil {
		manifest, layer, err = repo.resolve(ctx)
	}
	return repo, manifest, layer, err
}

// resolve pins the reference of r to the digest that it has now, and returns the manifest and the module's layer descriptor.
func (r *repository) resolve(ctx context.Context) (manifest []byte, layer ocispec.Descriptor, err error) {
	manifest, digest, err := r.manifest(ctx, r.ref.version(), signature.MaxManifestBytes)
	if err != nil {
		return nil, layer, err
	}
	r.ref.Digest = digest
	if layer, err = signature.ModuleIn(manifest); err != nil {
		return nil, layer, broker.ErrInvalid.With("%s: %v", r.ref, err)
	}
	return manifest, layer, nil
}

package signature

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// ModuleType is the media type of a module in a registry.
const ModuleType = "application/wasm"

// MaxManifestBytes is the largest manifest that is read, since it is stored with the module's signature.
const MaxManifestBytes = 16 << 10

// ModuleIn returns the descriptor of the module in a manifest. It fails if there is none, or several; the error text is phrased to follow the
// artifact's name.
func ModuleIn(manifest []byte) (ocispec.Descriptor, error) {
	var m struct {
		ocispec.Manifest
		Manifests []ocispec.Descriptor `json:"manifests"` // of an index
	}
	if err := json.Unmarshal(manifest, &m); err != nil {
		return ocispec.Descriptor{}, fmt.Errorf("the manifest is not valid JSON: %v", err)
	}
	if len(m.Manifests) > 0 {
		return ocispec.Descriptor{}, errors.New("it is an index of several artifacts: select one by its digest")
	}
	var found []ocispec.Descriptor
	var others []string
	for _, layer := range m.Layers {
		if layer.MediaType == ModuleType {
			found = append(found, layer)
		} else {
			others = append(others, layer.MediaType)
		}
	}
	switch {
	case len(found) == 0:
		return ocispec.Descriptor{}, fmt.Errorf("it has no module: expected a layer of type %s, found %d others (%s)", ModuleType, len(others), strings.Join(others, ", "))
	case len(found) > 1:
		return ocispec.Descriptor{}, fmt.Errorf("it has %d modules; expected one", len(found))
	case found[0].Digest.Validate() != nil || found[0].Digest.Algorithm() != "sha256":
		return ocispec.Descriptor{}, fmt.Errorf("its module has the digest %q; expected a sha256", found[0].Digest)
	}
	return found[0], nil
}

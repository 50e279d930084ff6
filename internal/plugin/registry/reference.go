package registry

import (
	"cmp"
	"net"
	"net/url"
	"strings"

	"oras.land/oras-go/v2/registry"

	"parley/broker"
	"parley/internal/config"
)

// Reference names an artifact: oci://HOST/REPOSITORY:TAG, or with @sha256:… after or in place of the tag.
type Reference struct {
	Host       string // with its port, if it has one
	Repository string
	Tag        string // "": none
	Digest     string // of the manifest, sha256:…; "": whatever the tag means now
}

// Parse reads a reference. The error is ErrInvalid.
func Parse(text string) (Reference, error) {
	name, ok := strings.CutPrefix(text, config.RegistryScheme)
	if !ok {
		return Reference{}, broker.ErrInvalid.With("%s is not a registry reference: write oci://HOST/REPOSITORY:TAG", text)
	}
	name, digest, pinned := strings.Cut(name, "@")
	r, err := registry.ParseReference(name)
	if err != nil {
		return Reference{}, broker.ErrInvalid.With("%s: %v; write oci://HOST/REPOSITORY:TAG, in lower case", text, err)
	}
	ref := Reference{Host: r.Registry, Repository: r.Repository, Tag: r.Reference, Digest: digest}
	r.Reference = digest
	switch {
	case pinned && (!strings.HasPrefix(digest, "sha256:") || r.ValidateReferenceAsDigest() != nil):
		return ref, broker.ErrInvalid.With("%s: the part after @ is not a digest: write @sha256: and 64 hex digits", text)
	case !pinned && ref.Tag == "":
		return ref, broker.ErrInvalid.With("%s names no version: add a tag, such as %s:1.0", text, text)
	}
	return ref, nil
}

// String formats r as Parse reads it.
func (r Reference) String() string {
	text := config.RegistryScheme + r.name()
	if r.Tag != "" {
		text += ":" + r.Tag
	}
	if r.Digest != "" {
		text += "@" + r.Digest
	}
	return text
}

// name is the repository with its host, as signatures name it.
func (r Reference) name() string { return r.Host + "/" + r.Repository }

// version is what to ask the registry for: the digest wins.
func (r Reference) version() string { return cmp.Or(r.Digest, r.Tag) }

// signatures returns the tag under which cosign keeps the artifact's signatures.
func (r Reference) signatures() string { return strings.Replace(r.Digest, ":", "-", 1) + ".sig" }

// local reports whether the registry is on this machine.
func (r Reference) local() bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

package signature

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Size limits of a signed payload, and of a signature file.
const (
	MaxPayloadBytes = 16 << 10
	MaxFileBytes    = 1 << 20
)

// payloadType is what cosign calls such a payload.
const payloadType = "cosign container image signature"

// payload is the document that cosign signs for an artifact in a registry.
type payload struct {
	Critical struct {
		Identity struct {
			Reference string `json:"docker-reference"`
		} `json:"identity"`
		Image struct {
			Digest string `json:"docker-manifest-digest"`
		} `json:"image"`
		Type string `json:"type"`
	} `json:"critical"`
	Optional map[string]any `json:"optional"`
}

// Payload returns the document to sign for the manifest with that digest (sha256:…) in a repository (host/name).
func Payload(repository, digest string) []byte {
	var p payload
	p.Critical.Identity.Reference, p.Critical.Image.Digest, p.Critical.Type = repository, digest, payloadType
	text, _ := json.Marshal(p) // cannot fail: it has only strings
	return text
}

// DigestOf returns the OCI digest of data.
func DigestOf(data []byte) string {
	sum := sha256.Sum256(data)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Module is the subject against which signatures are verified.
type Module struct {
	SHA256 string // in hexadecimal
	Code   []byte // nil: only registry signatures can be verified
}

// signed returns the bytes that s signs, or nil if they do not refer to the module.
func signed(m Module, s *broker.ModuleSignature) []byte {
	if s.Payload == nil {
		return m.Code
	}
	if !payloadSigns(s.Payload, s.Manifest) && !statementSigns(s.Payload, s.Manifest) {
		return nil
	}
	if layer, err := ModuleIn(s.Manifest); err != nil || layer.Digest.Encoded() != m.SHA256 {
		return nil
	}
	return s.Payload
}

// payloadSigns reports whether text is the payload of cosign 2 about manifest.
func payloadSigns(text, manifest []byte) bool {
	var p payload
	return json.Unmarshal(text, &p) == nil && p.Critical.Type == payloadType && p.Critical.Image.Digest == DigestOf(manifest)
}

// Check returns the key that verifies one of a module's signatures, or ErrUntrusted if none does.
func Check(m Module, signatures []broker.ModuleSignature, keys []Key) (Key, error) {
	for i := range signatures {
		message := signed(m, &signatures[i])
		if message == nil {
			continue
		}
		for _, k := range keys {
			if k.Verifies(message, signatures[i].Signature) {
				return k, nil
			}
		}
	}
	if len(signatures) == 0 {
		return Key{}, broker.ErrUntrusted.With("module %s is not signed", model.ShortDigest(m.SHA256))
	}
	var names []string
	for _, k := range keys {
		names = append(names, k.name)
	}
	return Key{}, broker.ErrUntrusted.With("module %s has no valid signature from a trusted key (%s): it was signed with another key, or has changed since",
		model.ShortDigest(m.SHA256), strings.Join(slices.Compact(names), ", "))
}

// Format encodes signatures for the file beside a module, one per line: a signature of the module itself in base64, as cosign sign-blob does,
// and a registry signature as JSON with its payload and manifest.
func Format(signatures []broker.ModuleSignature) []byte {
	var b bytes.Buffer
	for i := range signatures {
		s := &signatures[i]
		if s.Payload == nil {
			b.WriteString(base64.StdEncoding.EncodeToString(s.Signature) + "\n")
			continue
		}
		_ = json.NewEncoder(&b).Encode(s) // cannot fail: it writes byte slices to memory
	}
	return b.Bytes()
}

// Parse reads what Format has written, or cosign sign-blob with --output-signature or --bundle. The error says which line is malformed.
func Parse(text []byte) ([]broker.ModuleSignature, error) {
	if all, err := ParseBundle(text, nil); err == nil {
		return all, nil
	}
	var all []broker.ModuleSignature
	n := 0
	for line := range bytes.Lines(text) {
		n++
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		var s broker.ModuleSignature
		var err error
		if line[0] == '{' {
			err = json.Unmarshal(line, &s)
		} else {
			s.Signature, err = base64.StdEncoding.DecodeString(string(line))
		}
		if err != nil || len(s.Signature) == 0 {
			return nil, fmt.Errorf("line %d is not a signature", n)
		}
		all = append(all, s)
	}
	return all, nil
}

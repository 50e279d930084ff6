package signature

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
)

// BundleType begins the media type of every version of the Sigstore bundle, which cosign 3 writes by default.
const BundleType = "application/vnd.dev.sigstore.bundle"

// MaxBundleBytes leaves room for certificates and transparency log entries, which are not checked.
const MaxBundleBytes = 256 << 10

// SignPredicate marks the in-toto statement that cosign sign makes. Any other statement is an attestation, such as a scan report, and approves nothing.
const SignPredicate = "https://sigstore.dev/cosign/sign/v1"

// statementPrefix begins DSSE's pre-authentication encoding of an in-toto statement, which is the text that is signed. The statement's length,
// a space and the statement follow.
const (
	statementType   = "application/vnd.in-toto+json"
	statementPrefix = "DSSEv1 28 " + statementType + " "
)

// bundle is the part of a Sigstore bundle that a signature by a key needs.
type bundle struct {
	MediaType        string `json:"mediaType"`
	MessageSignature struct {
		Signature []byte `json:"signature"`
	} `json:"messageSignature"`
	Envelope struct {
		Payload     []byte `json:"payload"`
		PayloadType string `json:"payloadType"`
		Signatures  []struct {
			Sig []byte `json:"sig"`
		} `json:"signatures"`
	} `json:"dsseEnvelope"`
}

// ParseBundle returns the signatures in a Sigstore bundle: that of a module file from cosign sign-blob, or those of manifest from cosign sign.
// A bundle with an attestation has none.
func ParseBundle(text, manifest []byte) ([]broker.ModuleSignature, error) {
	var b bundle
	if json.Unmarshal(text, &b) != nil || !strings.HasPrefix(b.MediaType, BundleType) {
		return nil, errors.New("it is not a Sigstore bundle")
	}
	if made := b.MessageSignature.Signature; len(made) > 0 {
		return []broker.ModuleSignature{{Signature: made}}, nil
	}
	e := &b.Envelope
	payload := fmt.Appendf(nil, "%s%d %s", statementPrefix, len(e.Payload), e.Payload)
	if e.PayloadType != statementType || len(payload) > MaxPayloadBytes || !statementSigns(payload, manifest) {
		return nil, nil
	}
	var all []broker.ModuleSignature
	for _, s := range e.Signatures {
		all = append(all, broker.ModuleSignature{Signature: s.Sig, Payload: payload, Manifest: manifest})
	}
	return all, nil
}

// subject is an artifact that an in-toto statement is about.
type subject struct {
	Digest map[string]string `json:"digest"`
}

// statementSigns reports whether payload is the encoded statement of cosign sign about manifest.
func statementSigns(payload, manifest []byte) bool {
	rest, ok := bytes.CutPrefix(payload, []byte(statementPrefix))
	length, text, _ := bytes.Cut(rest, []byte(" "))
	var statement struct {
		PredicateType string    `json:"predicateType"`
		Subject       []subject `json:"subject"`
	}
	if !ok || string(length) != strconv.Itoa(len(text)) || json.Unmarshal(text, &statement) != nil || statement.PredicateType != SignPredicate {
		return false
	}
	digest := DigestOf(manifest)
	return slices.ContainsFunc(statement.Subject, func(s subject) bool { return "sha256:"+s.Digest["sha256"] == digest })
}

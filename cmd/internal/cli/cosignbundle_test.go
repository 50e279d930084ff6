package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

// What cosign 3.0.4 wrote for generate-key-pair, and for sign-blob --bundle of an empty module.
const (
	cosignKey = `-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEtbJrthWxaLX452sqDQV/G8PCISC+
U52Nf8rB/Jjud2FADWvv7mUx+ttU825I+Pse1j8Zl0PkAjndLfIAFxiufw==
-----END PUBLIC KEY-----
`
	cosignBundle = `{"mediaType":"application/vnd.dev.sigstore.bundle.v0.3+json", "verificationMaterial":{"publicKey":{"hint":"LTcpZdhuLg4b+8A6j1OKcJdCdDeainbgVEqOA1HRaf4="}}, "messageSignature":{"messageDigest":{"algorithm":"SHA2_256", "digest":"k6RLu5bHUSGOTADUeeTBQ1gSKjiazKFiBbHk0NxflHY="}, "signature":"MEUCICoKXMl7zgZnPnsnuz+WiqnY2JtsmC1vYTTNxBeByZDeAiEAyhPIzriVSVk747OXuIwsBVXdhbzSQlIVwHrsNjtK648="}}`
)

func TestABundleOfCosign3BesideAModule(t *testing.T) {
	t.Parallel()
	s, key := newCLI(t), writeFile(t, "cosign.pub", cosignKey)
	var indented bytes.Buffer
	if err := json.Indent(&indented, []byte(cosignBundle), "", "  "); err != nil {
		t.Fatal(err)
	}
	for _, suffix := range []string{".sig", ".sigstore.json"} {
		for _, text := range []string{cosignBundle, "\ufeff" + indented.String() + "\r\n"} {
			for code, exit := range map[string]int{"\x00asm\x01\x00\x00\x00": 0, "\x00asm\x01\x00\x00\x00\x00\x02\x01x": 2} {
				module := writeFile(t, "m.wasm", code)
				if err := os.WriteFile(module+suffix, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				if r := s.run("plugin", "verify", module, "--key", key); r.code != exit {
					t.Errorf("%s: exit %d, want %d: %s", suffix, r.code, exit, r.err)
				}
			}
		}
	}
}

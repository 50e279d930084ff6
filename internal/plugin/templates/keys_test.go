package templates

import (
	"strings"
	"testing"
)

func TestEachSpellingOfAKeyOpensWhatAnotherHasSealed(t *testing.T) {
	t.Parallel()
	const key = "0123456789abcdef0123456789abcdef"
	spellings := []string{key, key + "\n", key + "\r\n", key + "\r", key + "\n\n"}
	opens := func(sealedUnder, openedWith string) bool {
		t.Helper()
		derived, err := kem.DeriveKeyPair([]byte(sealedUnder)) // as release 0.9 does
		if err != nil {
			t.Fatal(err)
		}
		sealed, _ := Seal(derived.PublicKey().Bytes(), "t-a", "TOKEN", "hunter2")
		keys, _ := Keyring{}.With(openedWith)
		if sealedUnder != key && IsSealedTo(keys.Public()[:1], sealed) {
			t.Errorf("with %q, new secrets would be sealed under the spelling %q", openedWith, sealedUnder)
		}
		value, _ := keys.Open("t-a", "TOKEN", sealed)
		return value == "hunter2"
	}
	for _, given := range append(spellings, key+"\n\n\n", "\ufeff"+key+"\r\n") {
		for _, sealedUnder := range append(spellings, given) {
			if !opens(sealedUnder, given) {
				t.Errorf("%q does not open a secret of %q", given, sealedUnder)
			}
		}
	}
	for _, other := range []string{key + " ", strings.ToUpper(key), key + "\nmore"} {
		if opens(key, other) {
			t.Errorf("%q opens a secret of another key", other)
		}
	}
}

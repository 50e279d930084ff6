package compute

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/sdk/abi"
)

// The results are compared with Node's in internal/testkit/sdks. These tests need only Go.

func listOf(params ...string) (list []byte) {
	for i := 0; i < len(params); i += 2 {
		list = abi.AppendProperty(list, params[i], params[i+1])
	}
	return list
}

func newCaller(pay func(int)) Caller {
	return Caller{Pay: pay, Random: rand.NewChaCha8([32]byte{}), MaxResult: 4 << 20, Grow: slices.Grow[[]byte], Hold: func(int) {}}
}

func mustRun(t testing.TB, operation, input string, params ...string) string {
	t.Helper()
	result, err := Run(newCaller(func(int) {}), operation, listOf(params...), []byte(input))
	if err != nil {
		t.Fatalf("%s: %v", operation, err)
	}
	return string(result)
}

func TestKnownAnswers(t *testing.T) {
	t.Parallel()
	zeros := string(make([]byte, 16))
	for want, got := range map[string]string{
		"a9993e364706816aba3e25717850c26c9cd0d89d": mustRun(t, "digest", "abc", "hash", "SHA-1"),
		"750c783e6ab0b503eaa86e310a5db738":         mustRun(t, "hmac", "what do ya want for nothing?", "hash", "MD5", "key", "Jefe"),
		"4b007901b765489abead49d926f721d065a429c1": mustRun(t, "pbkdf2", "password", "hash", "SHA-1", "salt", "salt", "iterations", "4096", "length", "20"),
		"8da4e775a563c18f":                         mustRun(t, "hkdf", strings.Repeat("\x0b", 22), "hash", "SHA-256", "length", "8"),
		"58e2fccefa7e3061367f1d57a4e7455a":         mustRun(t, "encrypt", "", "cipher", "AES-GCM", "key", zeros, "iv", zeros[:12]),
		"00000002e282acc281":                       mustRun(t, "decode_text", "\x80\x81", "encoding", "latin1"),
		"0000000141":                               mustRun(t, "decode_text", "A\x93", "encoding", "sjis", "partial", "1"),
		"786e2d2d396361":                           mustRun(t, "idna", "É"),
		"00":                                       mustRun(t, "collate", "ø", "other", "p", "language", "en"),
		"02":                                       mustRun(t, "collate", "ø", "other", "p", "language", "sv"),
		"ffffc7c0":                                 mustRun(t, "time_zone", "America/New_York", "at", "1772953200"),
		"ffffb9b0":                                 mustRun(t, "time_zone", "America/New_York", "at", "1772953199"),
	} {
		if hex.EncodeToString([]byte(got)) != want {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func TestKeysSurviveConversionAndSign(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ generate, scheme []string }{
		{[]string{"bits", "1024"}, []string{"scheme", schemePKCS1, "hash", "SHA-256"}},
		{[]string{"bits", "1031"}, []string{"scheme", schemePSS, "hash", "SHA-256"}},
		{[]string{"curve", "P-521"}, []string{"scheme", schemeECDSA, "hash", "SHA-1"}},
		{[]string{"curve", "Ed25519"}, []string{"scheme", schemeEd25519}},
	} {
		private := mustRun(t, "generate_key", "", c.generate...)
		asJWK := mustRun(t, "convert_key", private, "from", "pkcs8", "to", "jwk")
		if mustRun(t, "convert_key", asJWK, "from", "jwk", "to", "pkcs8") != private {
			t.Errorf("%v: the key changed on its way through a JWK", c.generate)
		}
		public := mustRun(t, "convert_key", private, "from", "pkcs8", "to", "spki")
		params := append(c.scheme, "key", public, "signature", mustRun(t, "sign", "data", append(c.scheme, "key", private)...))
		if got := mustRun(t, "verify", "data", params...) + mustRun(t, "verify", "other", params...); got != "\x01\x00" {
			t.Errorf("%v: verified the signed and other data as %q", c.scheme, got)
		}
	}
}

func TestBadCallsAreExplained(t *testing.T) {
	t.Parallel()
	key := strings.Repeat("k", 16)
	huge := base64.RawURLEncoding.EncodeToString(bytes.Repeat([]byte{0xff}, 2048))
	for _, c := range []struct {
		operation, input string
		params           []string
		code             abi.Errno
		text             string
	}{
		{"rot13", "", nil, abi.ErrNotAvailable, "update Parley"},
		{"digest", "", []string{"hash", "MD5", "key", "k"}, abi.ErrNotAvailable, `no parameter "key"`},
		{"pbkdf2", "", []string{"hash", "MD5", "iterations", "0", "length", "1"}, abi.ErrInvalid, "iterations"},
		{"pbkdf2", "", []string{"hash", "MD5", "iterations", "1", "length", "2000000000"}, abi.ErrTooLarge, "limits.memory"},
		{"decrypt", key, []string{"cipher", "AES-CBC", "key", key, "iv", key}, abi.ErrFormat, "decryption failed"},
		{"decrypt", key, []string{"cipher", "AES-GCM", "key", key, "iv", key}, abi.ErrFormat, "decryption failed"},
		{"generate_key", "", []string{"bits", "1000000"}, abi.ErrNotAvailable, "4096 bits"},
		{"convert_key", fmt.Sprintf(`{"kty": "RSA", "e": "AQAB", "n": %q}`, huge), []string{"from", "jwk", "to", "spki"}, abi.ErrNotAvailable, "8192 bits"},
		{"convert_key", fmt.Sprintf(`{"kty": "RSA", "e": "AQAB", "n": %q, "d": "Aw", "p": %q}`, huge[:400], huge), []string{"from", "jwk"}, abi.ErrNotAvailable, "8192 bits"},
		{"sign", "", []string{"key", strings.Repeat("k", 1<<20)}, abi.ErrTooLarge, "16 KiB"},
		{"decompress", "\x1f\x8b", []string{"format", "gzip"}, abi.ErrFormat, "ends too early"},
		{"collate", "", []string{"language", "zh"}, abi.ErrNotAvailable, "cs, de, en"},
		{"idna", strings.Repeat("é", 2000), nil, abi.ErrTooLarge, "2048 bytes"},
		{"charset", "", []string{"encoding", "utf-7"}, abi.ErrInvalid, "windows-1252"},
		{"time_zone", "Local", []string{"at", "0"}, abi.ErrFormat, "IANA"},
		{"time_zone", "localtime", []string{"at", "0"}, abi.ErrFormat, "IANA"},
	} {
		_, err := Run(newCaller(func(int) {}), c.operation, listOf(c.params...), []byte(c.input))
		if failure, ok := errors.AsType[*Error](err); !ok || failure.Code != c.code || !strings.Contains(failure.Text, c.text) {
			t.Errorf("%s %.30q: got %v, want %s with %q", c.operation, c.params, err, c.code.Name(), c.text)
		}
	}
}

func TestLongInputsArePaidForInSteps(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	long, key := strings.Repeat("a", size), strings.Repeat("k", 16)
	emptyBlocks := strings.Repeat("\x00\x00\x00\xff\xff", size/5) + "\x01\x00\x00\xff\xff"
	for _, c := range [][]string{
		{"digest", long, "hash", "MD5"},
		{"hmac", "", "hash", "MD5", "key", long},
		{"crc32", long},
		{"decode_text", long, "encoding", "gbk"},
		{"encrypt", long, "cipher", "AES-CBC", "key", key, "iv", key},
		{"compress", long, "format", "gzip"},
		{"decompress", mustRun(t, "compress", long, "format", "deflate"), "format", "deflate"},
		{"decompress", emptyBlocks, "format", "deflate-raw"},
		{"inflate", emptyBlocks, "format", "deflate-raw"},
	} {
		var payments, total int
		_, err := Run(newCaller(func(units int) { payments, total = payments+1, total+units }), c[0], listOf(c[2:]...), []byte(c[1]))
		if err != nil || payments < size/stepBytes || total < size {
			t.Errorf("%s: %d units in %d payments: %v", c[0], total, payments, err)
		}
	}
}

func FuzzRun(f *testing.F) {
	names := slices.Sorted(maps.Keys(operations))
	add := func(operation, input string, params ...string) {
		f.Add(uint8(slices.Index(names, operation)), listOf(params...), []byte(input))
	}
	for _, generate := range [][]string{{"bits", "1024"}, {"curve", "P-256"}, {"curve", "Ed25519"}} {
		key := mustRun(f, "generate_key", "", generate...)
		add("convert_key", key, "from", "pkcs8", "to", "jwk")
		add("convert_key", mustRun(f, "convert_key", key, "from", "pkcs8", "to", "jwk"), "from", "jwk", "to", "raw")
		add("sign", "data", "scheme", schemeECDSA, "hash", "MD5", "key", key)
	}
	add("decrypt", "0123456789abcdef", "cipher", "AES-CBC", "key", "0123456789abcdef", "iv", "0123456789abcdef")
	add("decompress", mustRun(f, "compress", "data", "format", "gzip"), "format", "gzip")
	add("inflate", mustRun(f, "compress", "data", "format", "gzip"), "format", "gzip")
	f.Fuzz(func(t *testing.T, which uint8, params, input []byte) {
		fuel := 100_000_000
		defer func() {
			if stop := recover(); stop != nil && fuel >= 0 {
				panic(stop)
			}
		}()
		before := slices.Concat(params, input)
		_, _ = Run(newCaller(func(units int) {
			if fuel -= units; fuel < 0 {
				panic("out of fuel")
			}
		}), names[int(which)%len(names)], params, input)
		if !bytes.Equal(before, slices.Concat(params, input)) {
			t.Error("the operation changed the guest's memory")
		}
	})
}

// The tables and their iterator are old and index by the input's bytes, and a panic there would be the host's.
func TestCollationTakesAnyBytes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pieces := strings.Fields("a c h l · \u0301 \u0323 \u0f71 \u0f80 \u0fb2 и \u0306 เ 가 \xff \xe2 \xf0\x9f \U0010ffff")
	for range 2000 {
		var text string
		for range random.IntN(6) {
			text += strings.Repeat(pieces[random.IntN(len(pieces))], 1+random.IntN(2)*random.IntN(80))
		}
		language := []string{"en", "cs", "sv"}[random.IntN(3)]
		if got := mustRun(t, "collate", text, "other", text, "language", language); got != "\x01" {
			t.Fatalf("%q differs from itself in %s", text, language)
		}
	}
}

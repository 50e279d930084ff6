package redact

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The alphabet is small, so that secrets overlap and contain each other.
func TestStreamRedactsWhereverChunksAreCut(t *testing.T) {
	for seed := range uint64(5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		word := func(length int) (text string) {
			for range length {
				text += string("abc"[random.IntN(3)])
			}
			return text
		}
		secrets := []string{word(2 + random.IntN(3)), word(2 + random.IntN(6)), word(12)}
		text := word(random.IntN(20)) + secrets[random.IntN(3)] + word(random.IntN(20))
		stream, got := NewStream(append(secrets, "")), ""
		for rest := text; rest != ""; {
			n := min(random.IntN(6), len(rest))
			got, rest = got+string(stream.Next([]byte(rest[:n]))), rest[n:]
			held := stream.held
			if !slices.ContainsFunc(secrets, func(s string) bool { return s != held && strings.HasPrefix(s, held) }) {
				t.Fatalf("seed %d: holds back %q, which starts none of %q", seed, held, secrets)
			}
		}
		got += string(stream.Flush())
		if want := regexp.MustCompilePOSIX(strings.Join(secrets, "|")).ReplaceAllString(text, "***"); got != want {
			t.Fatalf("seed %d: %q without %q is %q, want %q", seed, text, secrets, got, want)
		}
	}
}

package config_test

import (
	"strings"
	"testing"

	"parley/internal/config"
)

func TestAPushURLsPasswordCannotBeASecret(t *testing.T) {
	t.Parallel()
	parse := func(url string) error {
		_, err := config.Parse("f.yaml", []byte("plugins: [{name: p, queue: q, secrets: {S: 'env:S'}, push: {url: '"+url+"'}}]"))
		return err
	}
	if err := parse("https://u:p w^@a.example/${S}"); err != nil {
		t.Error(err)
	}
	if err := parse("https://u:${S}@a.example/"); err == nil || !strings.Contains(err.Error(), "only in its path and query") {
		t.Errorf("got %v", err)
	}
}

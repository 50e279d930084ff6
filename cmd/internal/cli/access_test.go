package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// TestAccessToRedis by flags, the environment, files that it names, and the configuration file: TLS, the client's certificate, and a password.
func TestAccessToRedis(t *testing.T) {
	a := redistest.NewAuthority(t)
	server := redistest.Start(t, redistest.TLS(t, a), redistest.Config("tls-auth-clients yes"), redistest.Password("s3cret-word"))
	cert, key := a.Issue(t, nil)
	url := "rediss://" + server.TLSAddr()
	secret := writeFile(t, "password", "s3cret-word\n")
	ask := func(env map[string]string, args ...string) result {
		t.Helper()
		for name, value := range env {
			t.Setenv(name, value)
		}
		var out, errs safeBuffer
		code := run(t.Context(), args, &out, &errs, strings.NewReader(""))
		for name := range env {
			t.Setenv(name, "")
		}
		r := result{code, out.String(), errs.String()}
		wantSilence(t, r, "s3cret-word")
		return r
	}
	works := func(r result) {
		t.Helper()
		if r.code != 0 {
			t.Errorf("exit %d: %s", r.code, r.err)
		}
	}
	list := []string{"queue", "list", "-o", "json"}
	files := []string{"--redis-ca", a.File, "--redis-cert", cert, "--redis-key", key}
	works(ask(nil, append(append([]string{"--redis", url, "--redis-password", "s3cret-word"}, files...), list...)...))
	env := map[string]string{"PARLEY_REDIS": url, "PARLEY_REDIS_PASSWORD_FILE": secret, "PARLEY_REDIS_CA": a.File, "PARLEY_REDIS_CERT": cert, "PARLEY_REDIS_KEY": key}
	works(ask(env, list...))
	works(ask(env, append([]string{"--redis", strings.Replace(url, "://", "://:s3cret-word@", 1), "--redis-password", "another"}, list...)...))
	works(ask(map[string]string{"PARLEY_REDIS_FILE": writeFile(t, "address", strings.Replace(url, "://", "://:s3cret-word@", 1))}, append(files, list...)...))

	dir := filepath.Dir(secret)
	for name, from := range map[string]string{"ca.pem": a.File, "cert.pem": cert, "key.pem": key} {
		text, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "f.yaml")
	yaml := "queues: [{name: q}]\nhost: {redis: \"" + url + "\", redis_password_file: password, redis_ca: ca.pem, redis_cert: cert.pem, redis_key: key.pem, redis_server_name: localhost}\n"
	if err := os.WriteFile(file, []byte(yaml), 0o600); err != nil {
		t.Fatal(err)
	}
	works(ask(nil, "apply", "-f", file, "-o", "json"))

	for _, tc := range []struct {
		env  map[string]string
		args []string
		code int
		want string
	}{
		{map[string]string{"PARLEY_REDIS_PASSWORD": "x", "PARLEY_REDIS_PASSWORD_FILE": secret}, nil, 2, "PARLEY_REDIS_PASSWORD and PARLEY_REDIS_PASSWORD_FILE are both set"},
		{map[string]string{"PARLEY_REDIS_PASSWORD_FILE": "none"}, nil, 2, "PARLEY_REDIS_PASSWORD_FILE: the secret none cannot be read: no such file"},
		{map[string]string{"PARLEY_REDIS_PASSWORD_FILE": file}, nil, 2, "must contain exactly one line"},
		{nil, files[:2], 5, "requires a client certificate"},
		{nil, files, 5, "requires a password: set PARLEY_REDIS"},
		{nil, files[2:], 5, "pass its CA certificate with --redis-ca"},
		{nil, []string{"--redis-cert", cert}, 2, "--redis-cert and --redis-key must be used together"},
		{nil, []string{"--redis", "redis://127.0.0.1:1", "--redis-ca", a.File}, 2, "--redis-ca is for TLS"},
	} {
		args := append(append([]string{"--redis", url}, tc.args...), list...)
		checkRefusal(t, ask(tc.env, args...), tc.code, args, tc.want)
	}
}

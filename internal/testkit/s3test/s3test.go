// Package s3test runs SeaweedFS on loopback, for tests that need a real object store. ".ci/tools seaweedfs" installs it.
package s3test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"parley/internal/testkit/redistest"
)

// Bucket exists on every server.
const Bucket = "files"

const (
	program           = "/opt/seaweedfs/bin/weed"
	accessKey, secret = "example-key", "example-secret"
	// Signed requests are verified. Put and Get send unsigned ones.
	identities = `{"identities": [
		{"name": "anonymous", "actions": ["Admin"]},
		{"name": "plugin", "actions": ["Admin"], "credentials": [{"accessKey": "` + accessKey + `", "secretKey": "` + secret + `"}]}]}`
)

// Server is an object store that ends with its test. It takes path-style URLs.
type Server struct{ URL string }

// Start returns once the server stores objects.
func Start(t testing.TB) *Server {
	t.Helper()
	dir, s := t.TempDir(), &Server{}
	check(t, os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600))
	cmd := exec.Command(program, "-logtostderr", "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-dir=.", "-master.volumeSizeLimitMB=256", "-volume.max=32", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	taken := map[int]bool{0: true}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc", "s3.port"} {
		port := 0
		for taken[port] {
			var err error
			port, err = redistest.FreePort()
			check(t, err)
		}
		taken[port], cmd.Args = true, append(cmd.Args, fmt.Sprintf("-%s=%d", flag, port))
		s.URL = fmt.Sprint("http://127.0.0.1:", port)
	}
	var log bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.SysProcAttr = dir, []string{"HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"}, &log, processAttributes()
	if err := cmd.Start(); err != nil {
		t.Fatalf("s3test: %v; run .ci/tools seaweedfs", err)
	}
	isReady := false
	t.Cleanup(func() {
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if !isReady {
			t.Log(log.String())
		}
	})
	redistest.Eventually(t, "SeaweedFS to store an object", func() bool {
		_, _ = s.do(http.MethodPut, "", nil) // the bucket may exist already
		_, err := s.do(http.MethodPut, "ready", []byte("yes"))
		isReady = err == nil
		return isReady
	})
	return s
}

// Env returns the variables that lead an AWS SDK to the server, with its metadata lookup off.
func (s *Server) Env() map[string]string {
	return map[string]string{
		"AWS_ENDPOINT_URL": s.URL, "AWS_REGION": "us-east-1", "AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secret,
		"AWS_EC2_METADATA_DISABLED": "true",
	}
}

// Put stores an object in Bucket.
func (s *Server) Put(t testing.TB, key string, content []byte) {
	t.Helper()
	_, err := s.do(http.MethodPut, key, content)
	check(t, err)
}

// Get returns an object of Bucket.
func (s *Server) Get(t testing.TB, key string) []byte {
	t.Helper()
	content, err := s.do(http.MethodGet, key, nil)
	check(t, err)
	return content
}

func (s *Server) do(method, key string, content []byte) ([]byte, error) {
	req, err := http.NewRequest(method, s.URL+"/"+Bucket+"/"+key, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %s: %s: %s", method, key, resp.Status, body)
	}
	return body, err
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("s3test: %v", err)
	}
}

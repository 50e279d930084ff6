package releases

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestTheManualsNginxBlockKeepsEncodedSlashes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := &site{T: t}
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RequestURI) }))
	defer echo.Close()
	_, block, _ := strings.Cut(string(s.read("../../docs/operations/remote.md")), "```nginx")
	block, _, _ = strings.Cut(strings.ReplaceAll(block, "http://127.0.0.1:8080", echo.URL), "```")
	port, err := redistest.FreePort()
	s.check(err)
	address := fmt.Sprint("127.0.0.1:", port)
	file := s.write("nginx.conf", fmt.Appendf(nil, `daemon off; master_process off; pid nginx.pid; events {}
		http { access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
		server { listen %s; %s } }`, address, block))
	nginx := exec.CommandContext(t.Context(), "nginx", "-p", filepath.Dir(file), "-c", file, "-e", "stderr")
	nginx.Stderr = os.Stderr
	s.check(nginx.Start())
	t.Cleanup(func() { _ = nginx.Wait() })

	const path = "/v1/queues/news%2Fa/jobs/%2F%2Fb%3F?wait=1s"
	var response *http.Response
	s.await("nginx to listen", func() bool {
		response, err = http.Get("http://" + address + "/parley" + path)
		return err == nil
	})
	defer response.Body.Close()
	if got, _ := io.ReadAll(response.Body); string(got) != path {
		t.Errorf("the host gets %s, want %s", got, path)
	}
}

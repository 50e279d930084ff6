package httpapi_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/apitest"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestMain(m *testing.M) { redistest.Main(m) }

const triage = "../../../plugins/examples/github-triage"

func counts(h *apitest.Host, queue string) api.Counts {
	var q api.Queue
	h.Want(200, &q, "GET /v1/queues/"+queue, "")
	return q.Counts
}

func TestSignedWebhooksAreTriagedOnce(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	h := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t), "GH_SECRET=s3cret").Serve(`
host: {api: {listen: "127.0.0.1:0"}, http: "127.0.0.1:0"}
queues: [{name: hooks}, {name: triaged}]
plugins: [{name: triage, source: ` + compiled.PluginFile(t, triage) + `, queue: hooks}]
webhooks: [{name: gh, provider: github, secret: "env:GH_SECRET", queue: hooks}]`)
	files, err := filepath.Glob(triage + "/testdata/*.json")
	if err != nil || len(files) != 273 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for range 2 {
		for i, file := range files {
			body, err := os.ReadFile(file)
			must(t, err)
			event, _, _ := strings.Cut(filepath.Base(file), "__")
			h.Want(201, nil, "POST /hooks/gh", string(body), append(github("s3cret", fmt.Sprint("d", i), string(body)), "X-GitHub-Event: "+event, "Authorization: ")...)
		}
	}
	redistest.Eventually(t, "all are handled", func() bool { c := counts(h, "hooks"); return c.Total == c.DeadLetter })
	if triaged, dead := counts(h, "triaged").Ready, counts(h, "hooks").DeadLetter; triaged != 235 || dead != 38 {
		t.Errorf("got %d triaged messages and %d dead letters, want 235 and 38", triaged, dead)
	}

	resp, err := http.Get(h.Probes + "/metrics")
	must(t, err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	must(t, err)
	for line := range strings.Lines(string(metrics)) {
		if strings.HasPrefix(line, "http_server_request_duration_seconds_count") && strings.Contains(line, `http_route="/hooks/{name}"`) && strings.HasSuffix(line, " 546\n") {
			return
		}
	}
	t.Errorf("the metrics do not count 546 deliveries:\n%s", metrics)
}

func TestPluginsAreDeployedByUpload(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	h := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t)).Serve(`
host: {api: {listen: "127.0.0.1:0"}}
queues: [{name: hooks}, {name: triaged}]
plugins: [{name: triage, source: ` + compiled.PluginFile(t, triage) + `, queue: hooks}]`)
	h.Want(201, nil, "POST /v1/queues/hooks/messages", "{}")
	redistest.Eventually(t, "it is dead-lettered", func() bool { return counts(h, "hooks").DeadLetter == 1 })
	h.Want(422, nil, "POST /v1/plugins/triage/versions", "not a module")

	const customSection = "\x00\x02\x01x" // it changes the digest, and nothing else
	var deployed, rolledBack api.Rollout
	h.Want(200, &deployed, "POST /v1/plugins/triage/versions?source=v2&wait=5m", string(compiled.Plugin(t, triage))+customSection)
	var versions struct{ Items []api.PluginVersion }
	h.Want(200, &versions, "GET /v1/plugins/triage/versions", "")
	if v := versions.Items[0]; v.SHA256 != deployed.Deployed.Hosts[0].SHA256 || v.Client != "token:root" || v.Module != "v2" {
		t.Errorf("the newest version is %+v, and the hosts run %+v", v, deployed.Deployed.Hosts)
	}
	var replay api.Replay
	if h.Want(200, &replay, "POST /v1/queues/hooks/deadletters/1/replay?plugin=triage", ""); replay.Reason != "NoRepository" || replay.Digest != deployed.Deployed.SHA256 {
		t.Errorf("the replay gave %+v", replay)
	}
	if h.Want(200, &rolledBack, "POST /v1/plugins/triage/rollback?wait=5m", ""); rolledBack.Deployed.Hosts[0].SHA256 == deployed.Deployed.SHA256 {
		t.Errorf("the rollback gave %+v", rolledBack.Deployed)
	}
}

// Each round kills a host with SIGKILL while 32 clients send to it. They repeat what got no answer on another host.
func TestEachKeyIsStoredOnceWhenAHostIsKilled(t *testing.T) {
	tier.Matrix(t)
	t.Parallel()
	const config, rounds, perRound = `{host: {api: {listen: "127.0.0.1:0"}}, queues: [{name: q}]}`, 5, 1000
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	survivor := namespace.Serve(config)
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}}
	var replayed atomic.Int64
	send := func(h *apitest.Host, key string) bool {
		resp, err := client.Do(h.Request("POST /v1/queues/q/messages", key, "Idempotency-Key: "+key))
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		if resp.Header.Get("Idempotent-Replayed") != "" {
			replayed.Add(1)
		}
		return resp.StatusCode == 201
	}
	for round := range rounds {
		victim := namespace.Serve(config)
		var next atomic.Int64
		var clients sync.WaitGroup
		for range 32 {
			clients.Go(func() {
				for n := next.Add(1); n <= perRound; n = next.Add(1) {
					if n == perRound/2 {
						_ = victim.Process.Kill()
					}
					if key := fmt.Sprint(round, "-", n); !send(victim, key) && !send(survivor, key) {
						t.Errorf("no host took %s", key)
					}
				}
			})
		}
		clients.Wait()
	}
	stored := map[string]int{}
	for cursor := ""; ; {
		var page struct {
			Items []api.Message
			Next  string `json:"next_cursor"`
		}
		survivor.Want(200, &page, "GET /v1/queues/q/messages?limit=1000&cursor="+cursor, "")
		for _, m := range page.Items {
			if stored[*m.Body]++; stored[*m.Body] > 1 {
				t.Errorf("%s is stored twice", *m.Body)
			}
		}
		if cursor = page.Next; cursor == "" {
			break
		}
	}
	if len(stored) != rounds*perRound {
		t.Errorf("%d keys are stored, want %d", len(stored), rounds*perRound)
	}
	namespace.Run("audit")
	t.Logf("%d keys; %d were stored by a killed host that never answered", len(stored), replayed.Load())
}

func TestTLS(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	cert, file := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), filepath.Join(t.TempDir(), "both.pem")
	if _, err := httpapi.Listen("127.0.0.1:0", file, file); err == nil || !strings.Contains(err.Error(), "certificate cannot be loaded") {
		t.Errorf("without the file: %v", err)
	}
	must(t, os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), cert...), 0o600))

	x := newRig(t, httpapi.Options{})
	h, err := httpapi.New(httpapi.Options{Admin: x.admin})
	must(t, err)
	l, err := httpapi.Listen("127.0.0.1:0", file, file)
	must(t, err)
	l.Serve(h)
	defer l.Shutdown(t.Context())
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequest("POST", l.URL()+"/v1/queues/shop/messages", strings.NewReader("a"))
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+x.token)
	resp, err := transport.RoundTrip(req)
	must(t, err)
	defer resp.Body.Close()
	x.equal("response", resp.Proto+" "+resp.Status, "HTTP/2.0 201 Created")
}

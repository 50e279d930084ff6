package server

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/api"
	"parley/client"
	"parley/internal/testkit/redistest"
)

const withWebhooks = `{name: f, host: {api: {listen: "127.0.0.1:0", max_requests: 32}}, plugin_templates: [{name: "t-*", secret_key: "env:FIRST",
  secrets: {SHARED: "env:SECOND"}, plans: {small: {queue: {max_size: 1MiB}}, fixed: {queue: {max_message_size: 1KiB}}, large: {queue: {max_size: 64MiB}}},
  webhooks: [{name: h, provider: hmac, secret: TOKEN, previous_secret: OLD, id_header: X-Id}]}]}`

var deliveryIDs atomic.Int64

// deliver returns the status and the body of the answer. An empty secret sends no signature.
func (x *templateRig) deliver(path, secret, body string) (int, string) {
	req, _ := http.NewRequest("POST", x.APIURL()+path, strings.NewReader(body))
	if req.Header.Set("X-Id", fmt.Sprint(deliveryIDs.Add(1))); secret != "" {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(body))
		req.Header.Set("X-Signature", hex.EncodeToString(mac.Sum(nil)))
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

func (x *templateRig) awaitAnswer(want int, plugin, secret string) {
	x.t.Helper()
	redistest.Eventually(x.t, fmt.Sprint(plugin, " to answer ", want), func() bool {
		status, _ := x.deliver("/hooks/"+plugin+"/h", secret, "{}")
		return status == want
	})
}

func (x *templateRig) logLines(plugin string) (lines []string) {
	x.must(x.admin.PluginLogs(x.t.Context(), api.PluginLogsRequest{Plugin: plugin}, func(line api.PluginLogLine) bool {
		lines = append(lines, line.Text)
		return true
	}))
	return lines
}

func TestAPluginsWebhookComesAndGoesWithIt(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withWebhooks)
	x.awaitAnswer(401, "t-a", "secret-a")
	x.setSecret("t-a", "secret-a")
	x.setSecret("t-b", "secret-b")
	x.awaitAnswer(201, "t-a", "secret-a") // it has no module yet
	x.awaitAnswer(401, "t-b", "secret-a")
	if got := x.list("t-a"); len(got) != 1 || got[0].Properties["webhook"] != "h" || x.info("t-b").Counts.Total+int64(len(x.Host().Monitors())) > 0 {
		t.Errorf("got %+v", got)
	}

	values, err := x.trySet("t-a", nil, map[string]*string{"TOKEN": new("second"), "OLD": new("secret-a")})
	if want := []api.PluginWebhook{{Path: "/hooks/t-a/h", Secret: "TOKEN", IsOn: true}}; err != nil || !slices.Equal(values.Webhooks, want) {
		t.Errorf("got %+v, %v", values, err)
	}
	x.awaitAnswer(201, "t-a", "second")
	x.awaitAnswer(201, "t-a", "secret-a")
	_, err = x.trySet("t-a", nil, map[string]*string{"TOKEN": nil})
	x.must(err)
	x.awaitAnswer(401, "t-a", "secret-a")

	x.awaitAnswer(201, "t-b", "secret-b")
	x.must(x.admin.DeletePlugin(t.Context(), "t-b"))
	x.awaitAnswer(401, "t-b", "secret-b")
	x.setSecret("t-b", "successor")
	x.awaitAnswer(201, "t-b", "successor")
	if status, _ := x.deliver("/hooks/t-b/h", "secret-b", "{}"); status != 401 {
		t.Errorf("the secret of a deleted plugin got %d", status)
	}
	for path, want := range map[string]int{"/hooks/t-absent/h": 200, "/hooks/t-b/h": 200, "/hooks/t-b/other": 404, "/hooks/other/h": 404} {
		resp, err := http.Head(x.APIURL() + path)
		if x.must(err); resp.StatusCode != want {
			t.Errorf("HEAD %s: got %d", path, resp.StatusCode)
		}
	}
}

func TestAPluginsQueueTakesTheDeliveriesOfItsWebhook(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withWebhooks)
	x.setSecret("t-a", "secret")
	x.awaitAnswer(201, "t-a", "secret")
	for plan, want := range map[string]int{"": 4160, "small": 1024, "fixed": 1, "large": 4160} {
		x.setPlan("t-a", plan)
		if got := x.info("t-a").MaxMessageSize >> 10; got != want {
			t.Errorf("the plan %q takes %d KiB, want %d", plan, got, want)
		}
	}
	x.setPlan("t-a", "large")
	if status, text := x.deliver("/hooks/t-a/h", "secret", strings.Repeat("x", 4<<20)); status != 201 {
		t.Errorf("got %d %s", status, text)
	}
}

func TestAFloodAtTheWebhooksRevealsNoNameAndCostsRedisLittle(t *testing.T) {
	t.Parallel()
	x := &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	proxy := redistest.NewProxy(t, x.redis.Addr())
	var readsOfUnknown, readsOfKnown atomic.Int64
	proxy.Rewrite(func(words []string) {
		if command := strings.Join(words, " "); strings.Contains(command, "t-absent") {
			readsOfUnknown.Add(1)
		} else if strings.Contains(command, "template_plugins t-flooded") {
			readsOfKnown.Add(1)
		}
	})
	x.start(withWebhooks, Options{Redis: client.Options{URL: proxy.URL()}, Getenv: func(name string) string { return map[string]string{"FIRST": firstKey, "SECOND": secondKey}[name] }})
	x.setSecret("t-good", "secret")
	x.setSecret("t-flooded", "secret")
	x.setPlan("t-unset", "small")
	x.awaitAnswer(201, "t-good", "secret")

	var answers sync.Map
	var flood sync.WaitGroup
	began := time.Now()
	readsOfKnown.Store(0)
	for n := range 24 {
		flood.Go(func() {
			for i := range 24 {
				plugin, secret := []string{"t-flooded", "t-unset", fmt.Sprint("t-absent-", n, i)}[i%3], []string{"", "wrong", secondKey, "wrong"}[i%4]
				asked := time.Now()
				status, text := x.deliver("/hooks/"+plugin+"/h", secret, "{}")
				answers.Store(fmt.Sprint(status, secret == "", time.Since(asked) >= 25*time.Millisecond, text), nil)
			}
		})
	}
	for range 50 {
		if status, text := x.deliver("/hooks/t-good/h", "secret", "{}"); status != 201 {
			t.Errorf("another customer got %d %s", status, text)
		}
	}
	flood.Wait()
	kinds := 0
	for answer := range answers.Range {
		if kinds++; !strings.HasPrefix(answer.(string), "401") || kinds > 2 { // with a signature, and without
			t.Errorf("got the answer %s", answer)
		}
	}
	seconds := int64(time.Since(began)/time.Second) + 1
	if readsOfUnknown.Load() > 0 || readsOfKnown.Load() == 0 || readsOfKnown.Load() > seconds+3 {
		t.Errorf("in %d s Redis got %d reads for unknown names, and %d for a known one", seconds, readsOfUnknown.Load(), readsOfKnown.Load())
	}
	for plugin, want := range map[string]string{"t-flooded": "X-Signature", "t-unset": "has no secret TOKEN"} {
		if lines := x.logLines(plugin); len(lines) == 0 || int64(len(lines)) > seconds/10+2 || !strings.Contains(lines[0], want) {
			t.Errorf("%s has logged %q", plugin, lines)
		}
	}
	if !x.hasLogged(`webhook=t-*/h`) || x.hasLogged("webhook=t-flooded") {
		t.Error("rejections must count under the template's name")
	}
}

package dashboards

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const outageQueues = `
queues:
  - {name: backoffs, retry: {initial: 1h, max: 1h}}
  - {name: locks, lock_duration: 1s, retry: {initial: 1h, max: 1h}}
  - {name: pushes, retry: {initial: 1h, max: 1h}}
  - {name: unread}
`

// shortRules are the alert rules with seconds in place of minutes.
func shortRules(t *testing.T) string {
	rules := regexp.MustCompile(`(?m)^( +for): .*$`).ReplaceAllString(read(t, "alerts.yml"), "$1: 2s")
	return strings.NewReplacer("> 900", "> 3", "< 600", "< 15").Replace(rules)
}

// startHost runs a host of a namespace, with its metrics at page.
func startHost(t *testing.T, redis, namespace, page, plugins string) (kill func()) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "parley.yaml")
	parley, err := compiled.Parley(t.Context())
	if err == nil {
		err = os.WriteFile(file, fmt.Appendf(nil, "namespace: %s\nhost: {http: %q, lease: 3s, drain: 0s}%splugins: [%s]", namespace, page, outageQueues, plugins), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(parley, "serve", "--redis", redis, "-f", file)
	start(t, "ready", cmd)
	return func() { _ = cmd.Process.Kill() }
}

// sendAndLock sends messages of one session, or plain ones, and locks the first.
func sendAndLock(t *testing.T, b *redisbroker.Broker, queue string, messages ...broker.Outgoing) (token string) {
	t.Helper()
	if _, err := b.Send(t.Context(), queue, messages...); err != nil {
		t.Fatal(err)
	}
	got, err := b.Receive(t.Context(), queue, model.ReceiveOptions{Max: 1})
	if err != nil || len(got) != 1 {
		t.Fatal(got, err)
	}
	return got[0].Token
}

func TestEachOutageOfTwoNamespacesRaisesItsAlertAndBackoffsNone(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	redis := redistest.Start(t).URL()
	called := make(chan struct{}, 10)
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		called <- struct{}{}
		<-t.Context().Done()
	}))
	t.Cleanup(endpoint.Close)
	pusher := fmt.Sprintf("{name: pusher, queue: pushes, push: {url: %q}}", endpoint.URL)
	shop1, shop2, mail1 := freeAddr(t), freeAddr(t), freeAddr(t)
	killShop1, killMail := startHost(t, redis, "shop", shop1, pusher), startHost(t, redis, "mail", mail1, pusher)
	startHost(t, redis, "shop", shop2, "")
	brokers := map[string]*redisbroker.Broker{}
	for _, namespace := range []string{"shop", "mail"} {
		b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redis, Namespace: namespace})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close() })
		brokers[namespace] = b
		for _, messages := range [][]broker.Outgoing{{{}}, {{SessionID: "s"}, {SessionID: "s"}}} {
			failure := model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, Pause: time.Hour}
			if _, err := b.Settle(t.Context(), "backoffs", sendAndLock(t, b, "backoffs", messages...), failure); err != nil {
				t.Fatal(err)
			}
		}
	}
	send := func(namespace, queue string) {
		t.Helper()
		if _, err := brokers[namespace].Send(t.Context(), queue, broker.Outgoing{}); err != nil {
			t.Fatal(err)
		}
	}
	p := startPrometheus(t, shortRules(t), shop1, shop2, mail1)
	await := func(query string) {
		t.Helper()
		redistest.Eventually(t, query, func() bool { return p.returns(query) })
	}
	awaitAlert := func(name, namespace, queue string, total int) {
		t.Helper()
		alert := fmt.Sprintf(`ALERTS{alertstate="firing",alertname=%q,service_namespace=%q,messaging_destination_name=%q}`, name, namespace, queue)
		await(fmt.Sprintf(`%s and on () count(ALERTS{alertname=~"ParleyHostStalls|ParleyNoHost"}) == %d`, alert, total))
	}

	await(`count(count_over_time(parley_queue_messages{parley_state="retrying",messaging_destination_name="backoffs"}[1h]) > 15) == 3`)
	if p.returns(`ALERTS or count_over_time(ALERTS{service_namespace!=""}[1h])`) { // before its first scrape, Prometheus rightly knows of no host
		t.Fatal("backoffs have raised an alert")
	}

	sendAndLock(t, brokers["shop"], "locks", broker.Outgoing{})
	awaitAlert("ParleyHostStalls", "shop", "locks", 1)

	send("shop", "pushes")
	<-called
	killShop1()
	awaitAlert("ParleyHostStalls", "shop", "pushes", 2)

	send("mail", "pushes")
	<-called
	killMail()
	awaitAlert("ParleyNoHost", "mail", "", 3)
	startHost(t, redis, "mail", mail1, pusher) // it reports its predecessor's crash, perhaps before it is scraped
	awaitAlert("ParleyHostStalls", "mail", "pushes", 3)

	send("shop", "unread")
	await(`count(ALERTS{alertstate="firing",alertname=~"ParleyMessagesWaitLong|ParleyNobodyReceives",messaging_destination_name="unread"}) == 2`)
}

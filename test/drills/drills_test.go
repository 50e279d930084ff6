package drills

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

const (
	mail = `
queues: [{name: mail}]
plugins: [{name: mail, queue: mail, PUSH}]`
	orders = `
queues: [{name: orders, jobs: {}}]
plugins: [{name: shop, queue: orders, SHOP, capabilities: ["http:API_URL"]}]`
	services = `
queues: [{name: front}, {name: stock}]
services: [{name: Front, queue: front}, {name: Stock, queue: stock, contracts: [DEFAULT]}]
plugins: [{name: front, queue: front, PUSH}, {name: stock, queue: stock, PUSH}]`
	relaying = `
queues: [{name: mail, max_size: 512KiB}, {name: orders, on_full_target: wait}]
plugins: [{name: shop, queue: orders, SHOP, top: 1}`
	outbox = mail + `
databases: [{name: shop, url: "env:SHOP_DB", outbox: on}]`
	transactional = `
host: lease: 5s
databases: [{name: shop, url: "env:SHOP_DB", horizon: 10s}]
queues: [{name: orders, jobs: {}}, {name: mail}]
plugins: [{name: shop, queue: orders, SHOP, capabilities: ["database:shop"]}, {name: mail, queue: mail, PUSH}]`
	exported = "host: telemetry: {otlp: API_URL}" + mail
)

// withSettings adds to the first queue of a config.
func withSettings(config, settings string) string {
	return regexp.MustCompile(`queues: \[\{name: \w+`).ReplaceAllString(config, "$0, "+settings)
}

var toStock = broker.Dialog{From: "Front", To: "Stock"}

func repairAPI(s *site) {
	s.apiStatus.Store(http.StatusOK)
	s.apiDelay.Store(0)
}

func endUnanswered(s *site) {
	handle := s.find(`"far_conversation_handle":"([^"]+)"`, s.follow("dialog list --unanswered -o json"))
	s.follow("dialog end " + handle + " --error 127 --description unanswered")
}

// tell sends a message that needs no reply.
func (s *site) tell(d broker.Dialog, body string) {
	s.withRedis("dialog end " + s.ask(d, broker.Outgoing{Body: []byte(body)}))
}

func (s *site) find(pattern, text string) string {
	s.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		s.Fatalf("REPAIR: no %s in:\n%s", pattern, text)
	}
	return found[1]
}

func (s *site) awaitCalls(n int32) {
	s.Helper()
	redistest.Eventually(s, "the calls of the API", func() bool { return s.apiCalls.Load() >= n })
}

// attemptAsAWorker starts the job "a", and settles five attempts alike. The last backoff outlasts the drill.
func (s *site) attemptAsAWorker(queue string, how model.Settlement) {
	s.send(queue, 1, broker.Outgoing{MessageID: "a"})
	for _, how.Pause = range []time.Duration{time.Millisecond, time.Millisecond, time.Millisecond, time.Millisecond, time.Hour} {
		got, err := s.broker.Receive(s.Context(), queue, model.ReceiveOptions{Max: 1, Wait: time.Minute})
		s.ok(err)
		_, err = s.broker.Settle(s.Context(), queue, got[0].Token, how)
		s.ok(err)
	}
}

// healthySystem has backoffs, waits of a week, one-way dialogs, messages that expire behind a live consumer, and one declined order in twenty. The declined ones are the only ones that have ended.
var healthySystem = drill{
	name: "a healthy system",
	config: `
message_types: [{name: approve}, {name: approved}, {name: note}]
contracts: [{name: Approval, messages: {approve: initiator, approved: target}}, {name: Notes, messages: {note: initiator}}]
queues: [{name: orders, jobs: {}}, {name: mail, retry: {initial: 1h, max: 1h}}, {name: front}, {name: desk}, {name: log}, {name: ticks, rate_limit: {rate: 1/m}}]
services: [{name: Front, queue: front}, {name: Desk, queue: desk, contracts: [Approval]}, {name: Log, queue: log, contracts: [Notes, DEFAULT]}]
plugins:
  - {name: shop, queue: orders, SHOP, top: 1}
  - {name: desk, queue: desk, SHOP, top: 1}
  - {name: mail, queue: mail, PUSH}
  - {name: ticks, queue: ticks, PUSH}
  - {name: log, queue: log, PUSH}`,
	cause: func(s *site) {
		s.ask(broker.Dialog{From: "Front", To: "Desk", Contract: "Approval", Lifetime: model.Forever}, broker.Outgoing{Type: "approve"})
		s.ask(broker.Dialog{From: "Front", To: "Log", Contract: "Notes"}, broker.Outgoing{Type: "note"})
		s.ask(broker.Dialog{From: "Front", To: "Log"}, broker.Outgoing{})
		s.send("ticks", 20, broker.Outgoing{TTL: 3 * time.Second})
		s.send("mail", 1, broker.Outgoing{Delay: 7 * 24 * time.Hour})
		for range 10 {
			s.order(18, "waiting")
			s.order(1, "flaky")
			s.order(1, "declined")
			s.send("mail", 9, broker.Outgoing{})
			s.send("mail", 1, broker.Outgoing{Body: []byte("poison")})
		}
	},
}

// drills begins with those that take longest.
var drills = []drill{{
	name: "a service never replies", section: "A conversation gets no reply",
	config: `
queues: [{name: orders, jobs: {}}, {name: stock}]
services: [{name: Stock, queue: stock, contracts: [DEFAULT]}]
plugins: [{name: shop, queue: orders, SHOP, top: 1}, {name: stock, queue: stock, PUSH}]`,
	cause:  func(s *site) { s.order(1, "reserved") },
	says:   `service Stock has consumed has had no reply for \d`,
	alerts: []string{"ParleyRequestsUnanswered"},
	repair: endUnanswered,
}, {
	name: "a schedule is stuck behind a run", section: "A schedule skips its runs",
	config: `
queues: [{name: orders, jobs: {}, retry: {initial: 1h, max: 1h}}]
schedules: [{name: sync, cron: "@every 10s", queue: orders, overlap: skip}]
plugins: [{name: orders, queue: orders, PUSH}]`,
	cause:  func(s *site) { s.apiStatus.Store(http.StatusInternalServerError) },
	says:   `Schedule sync skips its runs. It has skipped \d+ in a row, because its run sync@\d+ on orders is unfinished`,
	alerts: []string{"ParleyScheduleBlocked"},
	repair: func(s *site) {
		repairAPI(s)
		s.follow("job cancel orders " + s.find(`job cancel orders (sync@\d+)`, s.advice))
	},
}, {
	name: "a service stops replying", section: "A conversation gets no reply", config: services,
	cause: func(s *site) {
		answered, err := s.broker.Endpoint(s.Context(), s.ask(toStock, broker.Outgoing{}))
		s.ok(err)
		s.awaitIdle("stock")
		_, err = s.broker.SendOn(s.Context(), answered.FarHandle, broker.Outgoing{})
		s.ok(err)
		s.ask(toStock, broker.Outgoing{})
	},
	says:   `service Stock has consumed has had no reply for \d`,
	alerts: []string{"ParleyRequestsUnanswered"},
	repair: endUnanswered,
}, {
	name: "workers fail, and lack a handler", section: "Work makes no progress",
	config: "queues: [{name: mail, jobs: {}}, {name: docs, jobs: {}}]",
	cause: func(s *site) {
		s.await(3*model.HistoryInterval, pageInterval, func() bool { return !strings.Contains(s.overview(), "No host has recorded") })
		s.attemptAsAWorker("mail", model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError})
		s.send("docs", 1, broker.Outgoing{MessageID: "a", Type: "receipt"})
		s.work("docs", func() (string, string) {
			return "postpone", `{"delay": "2s", "description": "UnknownMessageType: no handler"}`
		})
	},
	says:   `(?s)Job a has been postponed \d+ times in 1.*a handler for the type receipt.*Attempts of mail fail. 5 of 5 messages failed`,
	alerts: []string{"ParleyWorkStalls"},
	repair: func(s *site) {
		s.follow("job cancel mail a")
		s.follow("job cancel docs a")
	},
}, {
	name: "handlers are blocked", section: "Work makes no progress", config: "queues: [{name: stock, jobs: {}, lock_duration: 5m}]",
	cause: func(s *site) {
		s.work("stock", s.completeWithAPI)
		s.send("stock", 1, broker.Outgoing{})
		s.awaitIdle("stock")
		s.apiStatus.Store(0)
		s.send("stock", 3, broker.Outgoing{})
	},
	says:   `stock is lagging. .*have finished none lately\s+Next: find what they wait for`,
	alerts: []string{"ParleyMessagesWaitLong"},
	repair: func(s *site) {
		s.find(`held by +(.*vm:1 \(token:oncall\))`, s.follow("queue show stock"))
		s.find(`\n(vm:1) `, s.follow("workers"))
		repairAPI(s)
	},
}, {
	name: "messages expire without a worker", section: "Messages expire", config: "queues: [{name: otp, default_message_time_to_live: 1s}]",
	cause:  func(s *site) { s.send("otp", 9, broker.Outgoing{}) },
	says:   `Messages of otp expire. .*dropped 9 messages`,
	alerts: []string{"ParleyMessagesExpire"},
	repair: func(s *site) {
		s.find(`expired +(9) messages`, s.follow("queue show otp"))
		s.work("otp", complete)
	},
}, {
	name: "a pause is forgotten", section: "A queue is paused", config: mail,
	cause: func(s *site) {
		s.withRedis("queue disable mail --what receive")
		s.send("mail", 1, broker.Outgoing{})
	},
	says:   `mail is receive_disabled. Disabled by`,
	alerts: []string{"ParleyQueuePaused"}, silent: "ParleyQueueOff", isLong: true,
	repair: func(s *site) { s.follow("queue enable mail") },
}, {
	name: "an API is slow", section: "HTTP calls are slow", config: mail,
	cause: func(s *site) {
		s.apiDelay.Store(int64(6 * time.Second))
		s.send("mail", 200, broker.Outgoing{})
	},
	says:   `is lagging. .*calls of plugin mail to http://127.0.0.1:\d+ take 6`,
	alerts: []string{"ParleyCallsSlow"},
	repair: repairAPI,
}, {
	name: "a rate limit is too low", section: "A rate limit causes a backlog", config: withSettings(mail, "rate_limit: {rate: 1/m}"),
	cause:  func(s *site) { s.send("mail", 30, broker.Outgoing{}) },
	says:   `is lagging. .*deliveries are limited to 1/m`,
	alerts: []string{"ParleyRateLimitBacklog"},
	repair: func(s *site) { s.apply("1/m", "100/s") },
}, {
	name: "work waits for memory", section: "Messages are not consumed",
	config: `
host: memory_budget: 192MiB
queues: [{name: images}]
plugins: [{name: shop, queue: images, SHOP, capabilities: ["http:API_URL"], max_queue_readers: 6, limits: {time: 10m, http_time: 10m}}]`,
	cause: func(s *site) {
		s.apiStatus.Store(0)
		s.send("images", 6, broker.Outgoing{Type: "hoard"})
	},
	says:   `is lagging. .*no more instances of plugin shop fit in memory`,
	alerts: []string{"ParleyQueueHeldBack"},
	repair: func(s *site) {
		s.stop(s.hosts[0], syscall.SIGTERM)
		s.serve(strings.Replace(s.config, "192MiB", "1GiB", 1))
		s.awaitCalls(6)
		repairAPI(s)
	},
}, {
	name: "receipts are pending", section: "A database is in trouble", config: outbox,
	cause: func(s *site) {
		s.redisDo("CONFIG", "SET", "maxmemory", 1)
		s.sql("INSERT INTO parley.outbox (queue, body) VALUES ('mail', 'hello')")
	},
	says:   `effects of 1 committed transaction are pending`,
	alerts: []string{"ParleyReceiptsPending"},
	repair: func(s *site) { s.redisDo("CONFIG", "SET", "maxmemory", 0) },
}, {
	name: "Redis goes back beyond the horizon", section: "A database is in trouble", config: transactional,
	cause: func(s *site) {
		snapshot := s.redis.Written(s)
		s.send("orders", 1, broker.Outgoing{Type: "sql"})
		s.awaitIdle("orders")
		if !s.await(noticeTimeout, pageInterval, func() bool { return s.sql("SELECT count(*) FROM parley.witnesses") == "1" }) {
			s.Fatal("the receipts have outlived the horizon")
		}
		s.redis.Kill(s)
		s.redis.Lose(s, snapshot)
		s.redis.Restart(s)
	},
	says:   `Redis has lost committed effects of 1 queue`,
	alerts: []string{"ParleyReceiptsLost"},
	repair: func(s *site) {
		s.find(`(orders)`, s.follow("events --type receipts_lost"))
		s.sql("UPDATE parley.witnesses SET lost_at = lost_at - interval '1 day'") // nothing but time ends it
	},
}, {
	name: "a host dies", section: "A host was lost", config: "host: lease: 5s" + mail,
	cause: func(s *site) {
		s.apiStatus.Store(0)
		s.send("mail", 1, broker.Outgoing{})
		s.serve(s.config)
		s.send("mail", 8, broker.Outgoing{})
		s.awaitCalls(4)
		s.stop(s.hosts[0], syscall.SIGKILL)
		repairAPI(s)
	},
	says:   `A host was lost. \S+ died or stalled`,
	alerts: []string{"ParleyHostStalls"},
	repair: func(s *site) { s.serve(s.config) },
}, {
	name: "work waits as a suspect", section: "Messages are not consumed",
	config: `
host: lease: 5s
queues: [{name: mail, max_delivery_count: 2}]
plugins: [{name: mail, queue: mail, PUSH, max_queue_readers: 200, limits: {http_time: 10m}}]`,
	cause: func(s *site) {
		s.apiStatus.Store(0)
		s.send("mail", 200, broker.Outgoing{})
		s.awaitCalls(200)
		s.stop(s.hosts[0], syscall.SIGKILL)
		s.serve(s.config)
	},
	says:   `\d+ suspects of a crash must wait`,
	alerts: []string{"ParleyQueueHeldBack"},
	repair: repairAPI,
}, {
	name: "a poison message stops a service", section: "A queue is OFF", config: services,
	cause: func(s *site) {
		s.ask(toStock, broker.Outgoing{Body: []byte("poison")})
		s.awaitQueue("stock", "OFF", func(q broker.QueueInfo) bool { return q.Status == broker.QueueOff })
		for range 2 {
			s.tell(toStock, "bolt")
		}
	},
	says:   `stock is OFF. Message 1 failed 5 times in a row: .*500.*; 4 messages for it in transmission\s+Next: .*parley dialog end [0-9a-f-]{36} `,
	alerts: []string{"ParleyQueueOff", "ParleyTransmissionStuck"},
	repair: func(s *site) {
		s.find(`(4 messages) in the transmission queues`, s.follow("queue show stock"))
		handle := s.find(`"conversation_handle":"([^"]+)"`, s.follow("message show stock 1 -o json"))
		s.follow("dialog end " + handle + " --error 127 --description poison")
		s.follow("queue enable stock")
	},
}, {
	name: "messages are dead-lettered", section: "Messages are dead-lettered", config: withSettings(mail, "max_delivery_count: 1"),
	cause: func(s *site) {
		s.apiStatus.Store(http.StatusInternalServerError)
		s.await(3*model.HistoryInterval, pageInterval, func() bool { return !strings.Contains(s.overview(), "No host has recorded") })
		s.send("mail", 3, broker.Outgoing{})
	},
	says:   `3 new dead letters in 5 min.*MaxDeliveryCountExceeded.*500`,
	alerts: []string{"ParleyDeadLettersArrive"},
	repair: func(s *site) {
		repairAPI(s)
		s.follow("deadletter groups mail")
		s.follow("deadletter resubmit mail --all --yes")
	},
}, {
	name: "sends become transfer dead letters", section: "A send did not arrive",
	config: `
queues: [{name: mail}, {name: orders}]
plugins: [{name: shop, queue: orders, SHOP, top: 1}, {name: mail, queue: mail, PUSH}]`,
	cause: func(s *site) {
		s.withRedis("queue disable mail")
		s.send("orders", 2, broker.Outgoing{Type: "relay"})
	},
	says:   `2 transfer dead letters`,
	alerts: []string{"ParleySendsUndelivered"},
	repair: func(s *site) {
		s.follow("queue enable mail")
		s.follow("deadletter resubmit " + s.find(`(orders/\$Transfer/\$DeadLetterQueue)`, s.follow("deadletter list orders")) + " --all --yes")
	},
}, {
	name: "a service is missing", section: "Transmission is stuck", config: services,
	cause:  func(s *site) { s.tell(broker.Dialog{From: "Front", To: "Billing"}, "bill") },
	says:   `2 messages for Billing must wait`,
	alerts: []string{"ParleyTransmissionStuck"},
	repair: func(s *site) {
		s.apply("services: [", "services: [{name: Billing, queue: stock, contracts: [DEFAULT]}, ")
	},
}, {
	name: "one subscription blocks a topic", section: "Maintenance is blocked",
	config: `
topics: [{name: news, subscriptions: [{name: web}, {name: audit, max_size: 256KiB}]}]
plugins: [{name: web, queue: news/Subscriptions/web, PUSH}]`,
	cause: func(s *site) {
		s.send("news", 3, broker.Outgoing{Body: bytes.Repeat([]byte("x"), 150<<10), Delay: 5 * time.Second})
	},
	says:   `news is blocked. .*audit`,
	alerts: []string{"ParleyMaintenanceBlocked"},
	repair: func(s *site) {
		s.apply("256KiB", "1MiB")
		s.awaitQueue("news/Subscriptions/audit", "filled", func(q broker.QueueInfo) bool { return q.Counts.Ready == 3 })
		s.follow("queue purge news/Subscriptions/audit --yes")
	},
}, {
	name: "a full subscription rejects sends", section: "A queue is full",
	config: "topics: [{name: news, subscriptions: [{name: audit, max_size: 256KiB}]}]",
	cause:  func(s *site) { s.send("news", 2, broker.Outgoing{Body: make([]byte, 120<<10)}) },
	says:   `Subscription audit blocks topic news. .*sends are rejected`,
	alerts: []string{"ParleyQueueFull"},
	repair: func(s *site) { s.follow("queue purge news/Subscriptions/audit --yes") },
}, {
	name: "sends wait for a full queue", section: "A queue is held back", config: relaying + "]",
	cause: func(s *site) {
		s.send("mail", 2, broker.Outgoing{Body: make([]byte, 200<<10)})
		s.withRedis("apply -f " + s.write("smaller.yaml", strings.Replace(s.config, "512KiB", "256KiB", 1))) // the relayed messages are empty, so they fit unless it is over its limit
		s.send("orders", 2, broker.Outgoing{Type: "relay"})
	},
	says:   `orders is held back for mail. .*its sends wait for room in mail`,
	alerts: []string{"ParleyQueueHeldBack"},
	repair: func(s *site) { s.reload(s.hosts[0], relaying+", {name: mail, queue: mail, PUSH}]") },
}, {
	name: "a queue has no plugin", section: "Messages are not consumed", config: "queues: [{name: mail}]",
	cause:  func(s *site) { s.send("mail", 1, broker.Outgoing{}) },
	says:   `no host has a plugin for this queue`,
	alerts: []string{"ParleyNobodyReceives", "ParleyMessagesWaitLong"},
	repair: func(s *site) { s.reload(s.hosts[0], mail) },
}, {
	name: "the last worker host stops", section: "Messages are not consumed", config: mail,
	cause: func(s *site) {
		s.serve("").isScraped = false // it serves only the console and the API
		s.stop(s.hosts[0], syscall.SIGTERM)
		s.send("mail", 1, broker.Outgoing{})
	},
	says:   `no host has a plugin for this queue`,
	alerts: []string{"ParleyNoHost"},
	repair: func(s *site) {
		s.serve(s.config)
		s.stop(s.hosts[1], syscall.SIGTERM)
	},
}, {
	name: "a plugin cannot start", section: "Messages are not consumed", config: orders,
	cause: func(s *site) {
		expiry := time.Now().Add(15 * time.Second)
		s.reload(s.hosts[0], strings.Replace(orders, "SHOP,", "SHOP, instances: per_attempt, env: {LICENCE_ENDS: "+strconv.FormatInt(expiry.Unix(), 10)+"},", 1))
		s.send("orders", 40, broker.Outgoing{Type: "order", Body: []byte(`"plain"`), At: expiry.Add(time.Second)})
	},
	says:   `Plugin shop cannot run: .*the licence has ended`,
	alerts: []string{"ParleyPluginCannotRun"},
	repair: func(s *site) { s.reload(s.hosts[0], orders) },
}, {
	name: "an API is down", section: "Messages stay in RETRYING", config: mail,
	cause: func(s *site) {
		s.apiStatus.Store(http.StatusServiceUnavailable)
		s.send("mail", 40, broker.Outgoing{})
	},
	says:   `circuit breaker for http://127.0.0.1:\d+ is open`,
	alerts: []string{"ParleyCircuitOpen"},
	repair: func(s *site) {
		repairAPI(s)
		s.reload(s.hosts[0], s.config)
	},
}, {
	name: "an API answers 500", section: "HTTP calls fail", config: withSettings(mail, "max_delivery_count: 1000, retry: {max: 2s}"),
	cause: func(s *site) {
		s.apiStatus.Store(http.StatusInternalServerError)
		s.send("mail", 3, broker.Outgoing{})
	},
	says:   `calls to http://127.0.0.1:\d+ failed.*500`,
	alerts: []string{"ParleyCallsFail"},
	repair: repairAPI,
}, {
	name: "all workflows of a version fail", section: "Jobs or workflow steps fail", config: orders,
	cause: func(s *site) {
		s.order(40, "plain")
		s.awaitIdle("orders")
		s.deployFaulty("")
		s.order(8, "plain")
		s.awaitIdle("orders")
	},
	says:   `8 of the last 8 finished jobs failed, the latest on version \w+: .*no price list`,
	alerts: []string{"ParleyJobsFail"},
	repair: func(s *site) {
		s.follow("job list orders --status failed")
		s.follow("plugin rollback shop")
		s.follow("job bulk rerun orders --status failed --yes")
	},
}, {
	name: "a step keeps failing", section: "Jobs or workflow steps fail", config: withSettings(orders, "max_delivery_count: 1000, retry: {max: 2s}"),
	cause: func(s *site) {
		s.apiStatus.Store(http.StatusAccepted)
		s.order(3, "shipped")
	},
	says:   `messages failed.*the API answered 202`,
	alerts: []string{"ParleyWorkflowStepsFail"},
	repair: repairAPI,
}, {
	name: "a workflow is parked", section: "A workflow is parked", config: withSettings(orders, "max_delivery_count: 1"),
	cause: func(s *site) {
		s.apiStatus.Store(http.StatusAccepted)
		s.await(3*model.HistoryInterval, pageInterval, func() bool { return !strings.Contains(s.overview(), "No host has recorded") })
		s.send("orders", 1, broker.Outgoing{MessageID: "o1", Type: "order", Body: []byte(`"shipped"`)})
	},
	says:   `1 new dead letter.*the API answered 202`,
	alerts: []string{"ParleyDeadLettersArrive"},
	repair: func(s *site) {
		repairAPI(s)
		s.follow("job show orders o1")
		s.follow("job retry orders o1")
	},
}, {
	name: "jobs are left on an aborted canary", section: "A canary was aborted", config: orders,
	cause: func(s *site) {
		s.deployFaulty("--canary 50%")
		s.order(100, "screened")
		redistest.Eventually(s, "the abort", func() bool {
			d, err := s.broker.Deployment(s.Context(), "shop")
			return err == nil && d.GivenUp != nil
		})
		s.awaitIdle("orders")
	},
	says:   `plugin shop was aborted or rolled back, and still has \d+ unfinished jobs`,
	alerts: []string{"ParleyJobsOnWithdrawnVersion"},
	repair: func(s *site) {
		s.follow("plugin trial shop")
		s.follow("job upgrade orders --recover --yes")
	},
}, {
	name: "a pinned version is not trusted", section: "A pinned version cannot be loaded", config: withSettings(orders, "retry: {max: 2s}"),
	cause: func(s *site) {
		s.send("orders", 1, broker.Outgoing{MessageID: "o1", Type: "order", Body: []byte(`"signalled"`)})
		s.awaitIdle("orders")
		signed := s.signModule()
		s.withRedis("plugin deploy shop --wait 5m --file " + signed)
		s.stop(s.hosts[0], syscall.SIGTERM)
		s.serve("host: require_signature: on, trusted_keys: [key.pub]" + strings.Replace(s.config, "SHOP,", "source: "+signed+",", 1))
		s.withRedis("job signal orders o1 go --body true")
	},
	says:   `is pinned to a version that a host cannot run`,
	alerts: []string{"ParleyQueueHeldBack"},
	repair: func(s *site) { s.follow("job upgrade orders") },
}, {
	name: "a reload fails", section: "A reload failed", config: mail,
	cause:  func(s *site) { s.reload(s.hosts[0], mail+"\nqueuse: []") },
	says:   `config file was rejected on \S+`,
	alerts: []string{"ParleyReloadFailed"},
	repair: func(s *site) { s.reload(s.hosts[0], mail) },
}, {
	name: "hosts have different files", section: "Hosts have different config files", config: mail,
	cause:  func(s *site) { s.serve(strings.Replace(mail, "PUSH", "PUSH, max_queue_readers: 9", 1)) },
	says:   `plugin mail: max_queue_readers is .*9 on`,
	alerts: []string{"ParleyHostsDiffer"},
	repair: func(s *site) { s.reload(s.hosts[1], mail) },
}, {
	name: "the collector is away", section: "Telemetry is dropped", config: exported,
	cause: func(s *site) {
		s.collectorStatus.Store(http.StatusServiceUnavailable)
		s.send("mail", 1, broker.Outgoing{})
	},
	says:   `collector is away or rejects`,
	alerts: []string{"ParleyCollectorAway"},
	repair: func(s *site) { s.collectorStatus.Store(0) },
}, {
	name: "the collector rejects the credentials", section: "Telemetry is dropped", config: exported,
	cause: func(s *site) {
		s.collectorStatus.Store(http.StatusUnauthorized)
		s.send("mail", 1, broker.Outgoing{})
	},
	says:   `collector is away or rejects`,
	alerts: []string{"ParleyTelemetryDropped"},
	repair: func(s *site) { s.collectorStatus.Store(0) },
}, {
	name: "Redis is down", section: "Redis is down", config: mail,
	cause:  func(s *site) { s.redis.Kill(s) },
	says:   `Redis is unreachable|BrokerUnreachable: .*Redis`,
	alerts: []string{"ParleyRedisDown"},
	repair: func(s *site) { s.redis.Restart(s) },
}, {
	name: "Redis rejects writes", section: "Redis is down", config: mail,
	cause: func(s *site) {
		s.send("mail", 1, broker.Outgoing{Delay: 5 * time.Second})
		s.redisDo("CONFIG", "SET", "min-replicas-to-write", 1)
	},
	says:   `Redis rejects writes`,
	alerts: []string{"ParleyRedisDown", "ParleyTimersLate"},
	repair: func(s *site) { s.redisDo("CONFIG", "SET", "min-replicas-to-write", 0) },
}, {
	name: "a backlog fills Redis", section: "Redis is full", config: strings.Replace(withSettings(mail, "jobs: {}"), "}}]", "}}, {name: reports}]", 1),
	cause: func(s *site) {
		s.send("mail", 3, broker.Outgoing{})
		s.awaitIdle("mail")
		s.send("reports", 150, broker.Outgoing{Body: make([]byte, 200<<10)})
		used, err := strconv.Atoi(s.find(`used_memory:(\d+)`, s.redis.Client(s).Info(s.Context(), "memory").Val()))
		s.ok(err)
		s.redisDo("CONFIG", "SET", "maxmemory", used*100/94)
	},
	says:   `Redis is (nearly )?full`,
	alerts: []string{"ParleyRedisMemory", "ParleyJobsEvicted"},
	repair: func(s *site) {
		s.find(`\n(reports) `, s.follow("queue memory"))
		s.follow("queue purge reports --yes")
	},
}, {
	name: "a database is down", section: "A database is in trouble", config: transactional, ownsPostgres: true,
	cause:  func(s *site) { s.postgres.Kill(s) },
	says:   `Database shop needs attention. .*(refused|EOF|reset|closed)`,
	alerts: []string{"ParleyDatabaseDown"},
	repair: func(s *site) {
		s.follow("database list")
		s.postgres.Restart(s)
	},
}, {
	name: "Redis restarts while a database is down", section: "A queue is fenced", config: transactional, ownsPostgres: true,
	cause: func(s *site) {
		s.send("orders", 1, broker.Outgoing{Type: "sql"})
		s.awaitIdle("orders")
		s.postgres.Kill(s)
		s.redis.Kill(s)
		s.redis.Restart(s)
	},
	says:   `delivery is blocked: .*shop`,
	alerts: []string{"ParleyQueueFenced"},
	repair: func(s *site) {
		s.follow("queue show orders")
		s.postgres.Restart(s)
	},
}, {
	name: "scripts cannot call INFO", section: "A queue is fenced", config: transactional, redisUser: "~* &* +@all -info",
	cause:  func(*site) {},
	says:   `Scripts cannot call INFO`,
	alerts: []string{"ParleyFenceIsLate"},
	repair: func(s *site) {
		s.redis.User(s, "hosts", "+info")
		s.stop(s.hosts[0], syscall.SIGTERM)
		s.serve(s.config)
	},
}, {
	name: "an outbox row names a missing queue", section: "A database is in trouble", config: outbox,
	cause: func(s *site) {
		s.sql("INSERT INTO parley.outbox (queue, body, created_at) VALUES ('bills', 'hello', now() - interval '5 minutes')")
	},
	says:   `rejects 1 row of its outbox.*bills`,
	alerts: []string{"ParleyOutboxLag"},
	repair: func(s *site) {
		s.find(`(bills)`, s.follow("database stuck"))
		s.sql("UPDATE parley.outbox SET queue = 'mail'")
	},
}}

// signModule returns a signed copy of the plugin, whose key is in key.pub.
func (s *site) signModule() (path string) {
	public, private, err := ed25519.GenerateKey(nil)
	s.ok(err)
	publicDER, err := x509.MarshalPKIXPublicKey(public)
	s.ok(err)
	privateDER, err := x509.MarshalPKCS8PrivateKey(private)
	s.ok(err)
	s.ok(os.WriteFile(filepath.Join(s.dir, "key.pub"), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER}), 0o600))
	s.ok(os.WriteFile(filepath.Join(s.dir, "key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER}), 0o600))
	path = s.writeFaulty()
	s.withRedis("plugin sign " + path + " --key key")
	return path
}

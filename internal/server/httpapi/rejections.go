package httpapi

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"
)

// How many rejected deliveries are logged in each logWindow, per webhook and reason. Anybody can cause an unverified one. The line of a verified
// one has the id that an operator needs to have it redelivered.
const (
	logWindow       = 10 * time.Second
	unverifiedLines = 1
	verifiedLines   = 1000
)

// rejection is why a webhook delivery got an error.
type rejection struct {
	reason   string // for metrics, so one of a fixed set
	verified bool
	delivery string // its id, if it is verified
}

// rejectionLog limits the rate of log lines.
type rejectionLog struct {
	mu      sync.Mutex
	windows map[rejectionKey]*rejectionWindow
}

type rejectionKey struct {
	webhook, reason string
	limit           int
}

type rejectionWindow struct {
	began              time.Time
	logged, suppressed int
}

// admit reports whether a line may be logged now, and how many were suppressed since the previous one.
func (l *rejectionLog) admit(key rejectionKey, now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.windows[key]
	if w == nil {
		w = new(rejectionWindow)
		l.windows[key] = w
	}
	if now.Sub(w.began) >= logWindow {
		w.began, w.logged = now, 0
	}
	if w.logged == key.limit {
		w.suppressed++
		return 0, false
	}
	suppressed, w.suppressed, w.logged = w.suppressed, 0, w.logged+1
	return suppressed, true
}

// reportRejection counts and logs an error if the request is a webhook delivery. What deliver has put into c.rejection takes precedence.
func (c *call) reportRejection(p *problem, err error) {
	if !strings.HasPrefix(c.route.path, "/hooks/") || c.r.Method != http.MethodPost {
		return
	}
	r := c.rejection
	key := rejectionKey{reason: cmp.Or(r.reason, p.Code), limit: unverifiedLines}
	if c.pluginWebhook != nil {
		key.webhook = c.pluginWebhook.Template + "/" + c.pluginWebhook.Name
	} else if hook := c.h.webhook(c.param("name")); hook != nil && c.param("plugin") == "" { // other names would make the series unbounded
		key.webhook = hook.Name
	}
	if observer := c.h.options.Observer; observer != nil {
		observer.ObserveRejectedWebhook(key.webhook, key.reason)
	}
	text, detail := "a webhook delivery was rejected", slog.String("path", fmt.Sprintf("%.100s", c.r.URL.EscapedPath()))
	if r.verified {
		text, detail, key.limit = "a webhook delivery was not stored", slog.String("delivery", fmt.Sprintf("%.200s", r.delivery)), verifiedLines
	}
	if suppressed, ok := c.h.rejections.admit(key, time.Now()); ok {
		c.h.options.Logger.Warn(text, slog.String("webhook", key.webhook), slog.String("reason", key.reason), slog.Int("status", p.Status), detail,
			slog.String("remote", c.r.RemoteAddr), slog.String("error", fmt.Sprintf("%.500v", err)), slog.Int("suppressed", suppressed))
	}
}

package httpapi

import (
	"net/http"
	"strings"
	"time"
)

// handshakeRoutes answers the requests by which senders validate a URL before they deliver to it. They need no token and say nothing about a
// queue, because the deliveries themselves are authenticated.
func (h *Handler) handshakeRoutes() {
	for _, pattern := range []string{
		"OPTIONS /v1/queues/{queue}/cloudevents", "OPTIONS /v1/topics/{topic}/cloudevents", "OPTIONS /hooks/{name}", "HEAD /hooks/{name}",
		"OPTIONS /hooks/{plugin}/{name}", "HEAD /hooks/{plugin}/{name}",
	} {
		_, path, _ := strings.Cut(pattern, " ")
		h.mount(pattern, &route{path: path, scope: scopePublic}, h.handshake)
	}
}

// handshake follows section 4 of the CloudEvents specification "HTTP 1.1 Web Hooks for Event Delivery".
func (h *Handler) handshake(c *call) {
	var err error
	if c.param("plugin") != "" {
		c.answerAt, err = time.Now().Add(leastRejectionTime), c.findPluginWebhook()
	} else if name := c.param("name"); name != "" && h.webhook(name) == nil {
		err = errNoWebhook
	}
	if err != nil {
		c.fail(err)
		return
	}
	c.Header().Set("Allow", "OPTIONS, POST")
	if origin := c.r.Header.Get("WebHook-Request-Origin"); origin != "" {
		c.Header().Set("WebHook-Allowed-Origin", origin)
		c.Header().Set("WebHook-Allowed-Rate", "*")
	}
	c.WriteHeader(http.StatusOK)
}

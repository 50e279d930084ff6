package cli

import (
	"fmt"

	"parley/host/deploy"

	"parley/api"
	"parley/host"
	"parley/host/config"
	"parley/host/outbound"
)

// liveClient returns the client with which a replay calls out as plugin i of the file would.
func liveClient(c *connection, f *config.File, i int) (*outbound.Client, error) {
	network, err := deploy.Network(f, c.Client.Broker().ServerAddresses)
	return outbound.NewClient(outbound.Options{Network: network, Unavailable: f.Plugins[i].UnavailableStatuses}), err
}

// maxShownBody is how much of a stopped call's body is printed.
const maxShownBody = 4 << 10

// interceptor returns what stops the handler at its first call, or nil when calls are to be sent. redact removes the plugin's secrets.
func (r *replay) interceptor(redact func(text string, truncated bool) string) host.HTTPInterceptor {
	if r.commit || r.live {
		return nil
	}
	return func(req *host.HTTPRequest, _ host.HTTPTransport) (host.HTTPTransport, error) {
		body := redact(string(req.Body[:min(len(req.Body), maxShownBody)]), len(req.Body) > maxShownBody)
		r.stopped = &api.StoppedCall{Method: req.Method, URL: redact(req.URL.Redacted(), false), Body: body}
		return nil, fmt.Errorf("replay stopped at the call %s %s; --live sends it", req.Method, r.stopped.URL)
	}
}

// stoppedText shows the stopped call as YAML comments.
func (r *replay) stoppedText() string {
	if r.stopped == nil {
		return ""
	}
	return fmt.Sprintf("# not sent: %s %q\n# body: %q\n", r.stopped.Method, r.stopped.URL, r.stopped.Body)
}

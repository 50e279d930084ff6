package cli

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"parley/broker"
	"parley/host/config"
	"parley/host/guest"
	"parley/host/outbound"
	"parley/host/push"
)

// maxCABytes bounds the file of host.outbound.ca.
const maxCABytes = 4 << 20

// networkOf returns how the plugins of a file reach other services. brokers gives the addresses that they must never dial.
func networkOf(f *config.File, brokers func() []netip.AddrPort) (*outbound.Network, error) {
	o, n := &f.Host.Outbound, &outbound.Network{Broker: brokers}
	n.Proxy, _ = o.ProxyURL() // loading the file has checked both
	n.Allowed, _ = o.Networks()
	if o.CA == "" {
		return n, nil
	}
	pem, err := config.ReadText(f.Path(o.CA), maxCABytes)
	if err != nil {
		return nil, f.Refuse(fmt.Errorf("cannot read %s: %w", o.CA, err), "host", "outbound", "ca")
	}
	if n.RootCAs, err = x509.SystemCertPool(); err != nil {
		n.RootCAs = x509.NewCertPool()
	}
	if !n.RootCAs.AppendCertsFromPEM(pem) {
		return nil, f.Refuse(fmt.Errorf("%s has no certificate; it must be PEM, with a BEGIN CERTIFICATE line", o.CA), "host", "outbound", "ca")
	}
	return n, nil
}

// callers is what the plugins of a host share for calls to other services.
type callers struct {
	network  *outbound.Network
	budget   *guest.Budget            // nil: none
	clients  map[int]*outbound.Client // by the plugin's place in the file; all its versions share one
	circuits chan broker.CircuitChange
}

// pendingCircuits is how many breaker changes wait to be recorded. Further ones are only logged.
const pendingCircuits = 256

// openCallers reads host.outbound and host.memory_budget, and loads the push plugins. It comes before any module is loaded.
func (s *server) openCallers() (err error) {
	s.settings.secrets.learn(s.file.Host.Outbound.Proxy)
	s.callers = callers{clients: map[int]*outbound.Client{}, circuits: make(chan broker.CircuitChange, pendingCircuits)}
	if bytes := s.file.Host.MemoryBudget; bytes != nil {
		s.callers.budget = guest.NewBudget(int64(*bytes))
	}
	s.callers.network, err = networkOf(s.file, s.peeker.serverAddresses)
	for i := 0; err == nil && i < len(s.file.Plugins); i++ {
		if s.file.Plugins[i].Push != nil {
			err = s.addPush(i)
		}
	}
	return err
}

// httpClient returns the client of plugin i of the file.
func (s *server) httpClient(i int) *outbound.Client {
	if s.callers.clients[i] == nil {
		p := &s.file.Plugins[i]
		s.callers.clients[i] = outbound.NewClient(outbound.Options{
			Network: s.callers.network, Unavailable: p.UnavailableStatuses, NoBreaker: p.OnUnavailable == "fail",
			OnCircuit: func(destination string, open bool, reason string) {
				s.circuitChanged(broker.CircuitChange{Plugin: p.Name, Destination: s.settings.secrets.hide(destination), Open: open, Reason: reason})
			},
		})
	}
	return s.callers.clients[i]
}

func (s *server) circuitChanged(c broker.CircuitChange) {
	if c.Open {
		s.log.Warn("circuit breaker opened; messages for this destination are postponed",
			slog.String("plugin", c.Plugin), slog.String("destination", c.Destination), slog.String("reason", c.Reason))
	} else {
		s.log.Info("circuit breaker closed", slog.String("plugin", c.Plugin), slog.String("destination", c.Destination))
	}
	select {
	case s.callers.circuits <- c:
	default:
	}
}

// recordCircuits writes an event for each breaker change until ctx ends.
func (s *server) recordCircuits(ctx context.Context, c *connection) {
	for {
		select {
		case <-ctx.Done():
			return
		case change := <-s.callers.circuits:
			if err := c.circuits.ReportCircuit(ctx, change); err != nil && ctx.Err() == nil {
				s.log.Warn("cannot record a circuit breaker event", slog.Any("error", err))
			}
		}
	}
}

// addPush loads plugin i of the file, which is a push plugin. It has no module, so no versions either.
func (s *server) addPush(i int) error {
	p := &s.file.Plugins[i]
	values, err := s.settings.readSecrets(s.file, i)
	if err != nil {
		return err
	}
	s.handed[i] = guest.NewSecrets(values)
	runner, err := push.New(push.Options{
		URL: p.Push.URL, Headers: p.Push.Headers, SigningSecrets: p.Push.SigningSecrets, Secrets: s.handed[i],
		Timeout: time.Duration(stated(p.Limits.HTTPTime)), Client: s.httpClient(i),
	})
	if err != nil {
		return s.file.Refuse(err, "plugins", i, "push")
	}
	s.pushes = append(s.pushes, activation(p, runner))
	return nil
}

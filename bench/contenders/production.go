package contenders

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/bench/measure"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
)

// The workloads of the rows tls and dialogs.
const (
	ParleyTLSReplica   = "parley-tls-replica"
	ParleyWholeDialogs = "parley-whole-dialogs"
)

const (
	wholeDialogShare  = 0.04
	attemptsPerDialog = 4 // the start, the request, the reply and the EndDialog
)

// Production returns the workloads with a replica, and with whole dialogs. settings are those of a server.
func Production(messages int, guests *Guests, binary string, settings ...string) []measure.Workload {
	return []measure.Workload{
		replicatedSenders(messages, guests, binary, settings),
		{
			Name: ParleyTLSReplica, Kind: measure.Rate, Count: messages, Does: ParleyPlain + " over TLS, with an asynchronous replica on the same machine",
			Open: func(ctx context.Context, _ string) (measure.Side, error) {
				d := new(securedDrain)
				if err := d.open(ctx, guests, binary, settings); err != nil {
					return nil, errors.Join(err, d.Close())
				}
				return d, nil
			},
		},
		{
			Name: ParleyWholeDialogs, Kind: measure.Rate, Count: share(messages, wholeDialogShare),
			Does: "dialogs between two Go plugins: begin, request, reply and both ENDs, in four attempts",
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				p, runner, err := openWith(ctx, addr, guests, "dialog")
				if err != nil {
					return nil, err
				}
				p.activate(parleyFrom, runner, host.DefaultMaxReaders)
				p.activate(parleySource, runner, host.DefaultMaxReaders)
				return wholeDialogs{&parleyDrain{parley: p}}, nil
			},
		},
	}
}

// securedDrain is the plain drain on a master of its own.
type securedDrain struct {
	*parleyDrain
	measure.Backend
	closers []func() error
}

func (d *securedDrain) open(ctx context.Context, guests *Guests, binary string, settings []string) error {
	folder, err := os.MkdirTemp("", "parley-tls-")
	if err != nil {
		return err
	}
	d.closers = append(d.closers, func() error { return os.RemoveAll(folder) })
	identity := filepath.Join(folder, "identity.pem")
	addr, err := writeLoopbackIdentity(identity)
	if err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(addr)
	master, err := measure.StartServer(ctx, binary, slices.Concat(settings, []string{
		"--tls-port", port, "--tls-cert-file", identity, "--tls-key-file", identity, "--tls-auth-clients", "no", "--repl-diskless-sync-delay", "0",
	})...)
	if err != nil {
		return err
	}
	d.Backend, d.closers = master, append(d.closers, master.Stop)
	replica, err := measure.StartServer(ctx, binary, "--tls-replication", "yes", "--tls-cert-file", identity, "--tls-key-file", identity, "--tls-ca-cert-file", identity)
	if err != nil {
		return err
	}
	d.closers = append(d.closers, replica.Stop)
	if err := follow(ctx, replica, addr); err != nil {
		return err
	}
	return d.connect(ctx, guests, addr, identity)
}

func (d *securedDrain) connect(ctx context.Context, guests *Guests, addr, ca string) error {
	addr, err := measure.Distant(ctx, addr)
	if err != nil {
		return err
	}
	connection, err := redisbroker.Open(ctx, redisbroker.Options{URL: "rediss://" + addr, Credentials: redisbroker.Credentials{CA: ca}})
	if err != nil {
		return err
	}
	d.parleyDrain = &parleyDrain{parley: newParley(addr, connection), fill: fillPlain}
	d.closers = append(d.closers, d.parleyDrain.Close)
	runner, err := guests.load(ctx, guestNoop)
	if err != nil {
		return err
	}
	d.activate(parleySource, runner, host.DefaultMaxReaders)
	return nil
}

// follow makes a server the replica of master, and waits until it is in sync.
func follow(ctx context.Context, replica *measure.Server, master string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	host, port, err := net.SplitHostPort(master)
	if err != nil {
		return err
	}
	c := redis.NewClient(&redis.Options{Addr: replica.Addr})
	defer c.Close()
	if err := c.Do(ctx, "REPLICAOF", host, port).Err(); err != nil {
		return err
	}
	return measure.Until(ctx, 10*time.Millisecond, func() error {
		info, err := c.Info(ctx, "replication").Result()
		if err == nil && !strings.Contains(info, "master_link_status:up") {
			err = fmt.Errorf("the replica at %s does not follow yet", replica.Addr)
		}
		return err
	})
}

// writeLoopbackIdentity writes httptest's self-signed certificate with its key, and returns a free address for which it is valid.
func writeLoopbackIdentity(path string) (addr string, err error) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		return "", err
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return server.Listener.Addr().String(), os.WriteFile(path, append(certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600)
}

// Close implements measure.Side.
func (d *securedDrain) Close() error { return closeAll(d.closers) }

// wholeDialogs drains messages of which each begins a dialog.
type wholeDialogs struct{ *parleyDrain }

// Prepare implements measure.Side.
func (d wholeDialogs) Prepare(ctx context.Context, n int) error {
	d.want = attemptsPerDialog * n
	if err := d.define(ctx, true, parleySource, parleyTarget); err != nil {
		return err
	}
	for batch := range slices.Chunk(slices.Repeat([]broker.Outgoing{{Type: "start", Body: []byte(measure.Body())}}, n), parleyFill) {
		if _, err := d.broker.Send(ctx, parleyFrom, batch...); err != nil {
			return err
		}
	}
	return nil
}

// Verify implements measure.Side.
func (d wholeDialogs) Verify(ctx context.Context) error {
	for _, queue := range []string{parleyFrom, parleySource} {
		if info, err := d.broker.Queue(ctx, queue); err != nil || info.Open != 0 {
			return errors.Join(err, fmt.Errorf("%d conversations of %s are open", info.Open, queue))
		}
	}
	return d.parleyDrain.Verify(ctx)
}

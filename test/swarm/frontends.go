package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/test/internal/rig"
	"parley/test/swarm/internal/program"
)

// frontEnd makes a call through the HTTP API, itself or with the Node or Python client. It returns the library's errors.
type frontEnd func(order) error

// order is one call. testdata/client.mjs and testdata/client.py get it as JSON.
type order struct {
	Call     string // send, start, signal or cancel
	Queue    string
	IsTopic  bool
	ReusesID bool   // a duplicate start is an error
	Key      string // for idempotency
	Messages []broker.Outgoing
	Job      string          // of a signal or cancel
	Signal   string          // its name; a start can have one too
	Value    json.RawMessage `json:",omitempty"`
}

func (c *client) sendOrder(options broker.SendOptions, messages []broker.Outgoing) order {
	o := order{Call: "send", Queue: c.target(), Key: options.IdempotencyKey, Messages: messages}
	o.IsTopic, o.ReusesID = c.viaInlet && c.queue.inlet.is(topic), c.style == reusedID
	if c.queue.is(anyJobQueue) && !c.viaInlet && len(messages) == 1 {
		o.Call = "start"
	}
	if options.Signal != nil {
		o.Signal, o.Value = options.Signal.Name, options.Signal.Body
	}
	return o
}

func (c *client) requestOrder(r request) order {
	if r.verb == cancelJob {
		return order{Call: "cancel", Queue: c.queue.name, Job: c.name}
	}
	return order{Call: "signal", Queue: c.queue.name, Job: c.name, Key: r.value, Signal: r.name, Value: program.Encode(r.value)}
}

// frontEndOf returns nil for a client that uses the library.
func (w *world) frontEndOf(c *client) frontEnd {
	if len(w.frontEnds) == 0 || c.style == dialog || c.style == scheduled || !slices.Contains(w.clients, c) {
		return nil
	}
	if c.sharesID() { // after a retry, the Node and Python clients cannot say whose duplicate a start is
		return w.frontEnds[0]
	}
	return pick(newDice(w.seed, "front end "+c.name), w.frontEnds...)
}

func (w *world) freePort() string {
	port, err := redistest.FreePort()
	w.must(err)
	return fmt.Sprint(port)
}

// startFrontEnds adds a host that only serves the API. Faults hit it as they do the others.
func (w *world) startFrontEnds() {
	if !w.has["http-api"] && !w.has[shortStop] {
		return
	}
	address, file := "127.0.0.1:"+w.freePort(), w.path("api.yaml")
	config := fmt.Appendf(nil, "namespace: %q\nhost: {drain: 10s, api: {listen: %q, idempotency_window: %s}}\n", w.namespace, address, w.keyWindow)
	w.must(os.WriteFile(file, config, 0o600))
	host := &rig.Host{Binary: w.firstBinary(), Args: []string{"serve", "-f", file, "--redis", w.url}}
	w.startProcess("host-api", host)
	w.hosts = append(w.hosts, host)

	created := output(w.t, "", w.firstBinary(), "token", "create", "swarm", "--role", "manage", "--redis", w.url, "--namespace", w.namespace)
	api := httpAPI{w, "http://" + address, regexp.MustCompile(`parley_[a-z0-9]+`).FindString(created)}
	w.frontEnds = append(w.frontEnds, api.call)
	if w.has["node"] {
		w.startClient("node", api, "node", w.tools.nodeClient())
	}
	if w.has["python"] {
		w.startClient("python", api, python, filepath.Join(w.tools.source, "testdata/client.py"))
	}
}

// python is where .ci/tools installs one that has httpx.
const python = "/opt/pyclient/bin/python"

// startClient runs a program that takes orders. It also works on the queues with lock tokens, where its handler lets servePush decide.
func (w *world) startClient(name string, api httpAPI, binary, script string) {
	port := w.freePort()
	args := []string{script, port, w.servePush()}
	for _, q := range w.all(worker) {
		if q.consumer == lockToken {
			args = append(args, q.name)
		}
	}
	env := []string{
		"PARLEY_URL=" + api.url, "PARLEY_TOKEN=" + api.token,
		"PYTHONPATH=" + filepath.Join(w.tools.clientSource("python"), "src"), "PYTHONDONTWRITEBYTECODE=1",
	}
	w.startProcess(name, &rig.Host{Binary: binary, Args: args, Env: env})
	w.frontEnds = append(w.frontEnds, func(o order) error { return w.orderClient("http://127.0.0.1:"+port, o) })
}

func (w *world) orderClient(url string, o order) error {
	o.Key = cmp.Or(o.Key, rand.Text())                    // the window of a key that the client makes is too short; see idempotencyWindow
	ctx, cancel := context.WithTimeout(w.ctx, w.patience) // a client that hangs must fail the seed, and not stop the whole run
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(program.Encode(o)))
	w.must(err)
	answer, err := exchange(request)
	w.must(err)
	err = w.errorOf(answer)
	if o.Call == "cancel" && answerOf(cancelJob, err) == rejected && len(w.faults) > 0 {
		return errors.New(err.Error()) // the client retries a cancel without a key, so its first try may be why the job has ended
	}
	return err
}

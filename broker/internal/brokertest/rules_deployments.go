package brokertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// deploymentRules are about the versions of plugins.
var deploymentRules = []test{
	{"a module comes back as it was stored", func(e *env) {
		for _, size := range []int{1, 512 << 10, 1<<20 + 7} {
			code := bytes.Repeat([]byte{0, 'a', 0xff, '\n'}, size/4+1)[:size]
			got, err := e.h.Peer.Module(e.ctx, e.store(code))
			e.equal(fmt.Sprint(size, " bytes"), []any{bytes.Equal(got, code), err}, []any{true, nil})
		}
		_, err := e.h.Broker.Module(e.ctx, "00")
		e.wantErr("a module that was never stored", err, broker.ErrUnknownModule)
	}},
	{"a version without its module is refused (DP-2)", func(e *env) {
		was := model.Deployment{Plugin: "shop"}
		_, err := e.h.Broker.ChangeDeployment(e.ctx, was, was.Deploy(model.DeployedVersion{Digest: "00"}))
		e.wantErr("deploy", err, broker.ErrUnknownModule)
		d, err := e.h.Peer.Deployment(e.ctx, "shop")
		e.equal("what is left of it", []any{d.Revision, d.Digest, err}, []any{0, "", nil})
	}},
	{"of two who deploy at once one is told of the other (DP-1)", deployedAtOnce},
	{"a deployment is stored once though the reply is lost", func(e *env) {
		first := e.store([]byte("first"))
		e.h.LoseReply(0, 1)
		e.equal("revision", e.deploy("shop", first).Revision, 1)
		d, err := e.h.Peer.Deployment(e.ctx, "shop")
		e.equal("stored", []any{d.Revision, d.Digest == first, err}, []any{1, true, nil})
	}},
	{"the last ten versions are kept, and one that runs (DP-3)", keptVersions},
	{"a module that another plugin keeps stays", func(e *env) {
		shared := e.store([]byte("shared"))
		e.deploy("one", shared)
		e.deploy("two", shared)
		for i := range model.KeptVersions {
			e.deploy("one", e.store(fmt.Append(nil, i)))
		}
		_, err := e.h.Broker.Module(e.ctx, shared)
		e.equal("kept by two", err, nil)
	}},
	{"a module that nobody deploys goes after an hour", func(e *env) {
		left := e.store([]byte("left"))
		e.advance(59 * time.Minute)
		e.deploy("shop", e.store([]byte("a")))
		_, err := e.h.Broker.Module(e.ctx, left)
		e.equal("within the hour", err, nil)
		e.advance(2 * time.Minute)
		e.deploy("shop", e.store([]byte("b")))
		_, err = e.h.Broker.Module(e.ctx, left)
		e.wantErr("after it", err, broker.ErrUnknownModule)
	}},
	{"who watches is told which plugin has changed", toldOfDeployments},
	{"what hosts count of a version on trial adds up, and begins anew with the next trial", countTrials},
	{"a canary is given up once, whoever decides it (DP-6)", giveUpOnce},
}

// store keeps a module and returns its digest.
func (e *env) store(code []byte) string {
	e.t.Helper()
	digest, err := e.h.Broker.StoreModule(e.ctx, code)
	if err != nil {
		e.t.Fatal(err)
	}
	return digest
}

// deploy has a version of a plugin run.
func (e *env) deploy(plugin, digest string) model.Deployment {
	e.t.Helper()
	was, err := e.h.Broker.Deployment(e.ctx, plugin)
	if err == nil {
		was, err = e.h.Broker.ChangeDeployment(e.ctx, was, was.Deploy(model.DeployedVersion{Digest: digest}))
	}
	if err != nil {
		e.t.Fatal(err)
	}
	return was
}

func deployedAtOnce(e *env) {
	a, b := e.store([]byte("a")), e.store([]byte("b"))
	was, err := e.h.Peer.Deployment(e.ctx, "shop")
	if err != nil {
		e.t.Fatal(err)
	}
	e.deploy("shop", a)
	_, err = e.h.Peer.ChangeDeployment(e.ctx, was, was.Deploy(model.DeployedVersion{Digest: b}))
	e.wantErr("the slower one", err, broker.ErrDeployedMeanwhile)
	all, err := e.h.Peer.Deployments(e.ctx)
	if err != nil || len(all) != 1 {
		e.t.Fatalf("deployments: %+v, %v", all, err)
	}
	v := all[0].History[0]
	e.equal("what runs", []any{all[0].Plugin, all[0].Revision, all[0].Digest == a, len(all[0].History), v.Client != "", v.Time.IsZero()}, []any{"shop", 1, true, 1, true, false})
	ev := e.events("", "plugin_deployed")
	e.equal("events", []any{len(ev), ev[0].Fields["plugin"], ev[0].Fields["digest"] == a}, []any{1, "shop", true})
}

func keptVersions(e *env) {
	var all []string
	for i := range model.KeptVersions + 2 {
		all = append(all, e.store(fmt.Append(nil, i)))
	}
	for _, digest := range all[:model.KeptVersions] {
		e.deploy("shop", digest)
	}
	was, err := e.h.Broker.Deployment(e.ctx, "shop")
	if err != nil {
		e.t.Fatal(err)
	}
	to, err := was.RollBack(all[0])
	for _, digest := range all[model.KeptVersions:] {
		if err == nil {
			was, err = e.h.Broker.ChangeDeployment(e.ctx, was, to)
		}
		to = was.Try(model.DeployedVersion{Digest: digest}, 0.1)
	}
	if err == nil {
		_, err = e.h.Broker.ChangeDeployment(e.ctx, was, to)
	}
	if err != nil {
		e.t.Fatal(err)
	}
	var gone []int
	for i, digest := range all {
		if _, err := e.h.Broker.Module(e.ctx, digest); errors.Is(err, broker.ErrUnknownModule) {
			gone = append(gone, i)
		} else if err != nil {
			e.t.Error(err)
		}
	}
	e.equal("forgotten: the oldest but the one that runs", gone, []int{1})
}

func toldOfDeployments(e *env) {
	told := make(chan string, 10)
	ctx, stop := context.WithCancel(e.ctx)
	defer stop()
	go func() { _ = e.h.Peer.WatchDeployments(ctx, func(plugin string) { told <- plugin }) }()
	e.equal("at the start", <-told, "")
	e.deploy("my shop", e.store([]byte("a")))
	for {
		select {
		case plugin := <-told:
			if plugin == "my shop" {
				return
			}
		case <-e.ctx.Done():
			e.t.Fatal("nobody was told of the deployment")
		}
	}
}

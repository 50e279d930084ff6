package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// With the feature front-door, a client with idempotency keys and one that sends as a webhook does flood a topic whose subscription is small. Its
// worker starts late, and books each message in a ledger with its commit.
const (
	frontDoor   = "front-door"
	frontSmall  = frontDoor + subscriptions + "small"
	frontLedger = "front-ledger"

	sendToFrontDoor verb = "send to the front door"

	frontMessages = 12        // of each client
	frontBytes    = 256 << 10 // of the largest, and of the subscription
	frontBound    = 1<<20 + frontBytes
)

var frontOptions = map[string]broker.SendOptions{"keyed": {}, "webhook": {AnyContent: true, StoreWhileOff: true, ForgetOnPurge: true}}

func (p *plan) addFrontDoor(sections map[string][]any) {
	d := newDice(p.seed, frontDoor)
	small := (&entity{name: "small", kind: messageQueue}).config()
	small["max_size"] = frontBytes
	p.addDefinitions(sections, "queues", map[string]any{"name": frontLedger})
	p.addDefinitions(sections, "topics", map[string]any{
		"name": frontDoor, "subscriptions": []any{small}, "max_size": pick(d, 0, 2*frontBytes, 1<<30), "requires_duplicate_detection": pick(d, "on", "off"),
	})
}

// startFrontDoor starts the clients, and a worker that runs as long as those of the route.
func (w *world) startFrontDoor(actors *sync.WaitGroup, senders model.OptionSender) {
	if !w.has[frontDoor] {
		return
	}
	for client, options := range frontOptions {
		w.spawn(actors, func() {
			d := newDice(w.seed, frontDoor+client)
			for i := 0; i < frontMessages && w.sleep(millis(d.IntN(activeMillis/frontMessages))); i++ {
				options.IdempotencyKey = fmt.Sprintf("%s-%02d", client, i)
				m := broker.Outgoing{MessageID: options.IdempotencyKey, SessionID: client, Body: make([]byte, pick(d, 0, frontBytes/2, frontBytes, frontBytes))}
				send := func() error {
					_, err := senders.SendWith(w.ctx, frontDoor, options, m)
					return err
				}
				_ = w.record(sendToFrontDoor, send, m.MessageID) // the history has the answers
				_ = w.record(sendToFrontDoor, send, m.MessageID)
				if info, err := w.broker.Queue(w.ctx, frontDoor); err == nil && info.Bytes > frontBound {
					w.isFrontDoorOverrun.Store(true)
				}
			}
		})
	}
	w.spawn(&w.background, func() {
		w.sleep(millis(newDice(w.seed, frontSmall).between(500, activeMillis)))
		w.workOnRoute(frontSmall, func(m *broker.Message, _ string, _ time.Duration) []model.Effect {
			return []model.Effect{{Kind: model.EffectSendTo, Queue: frontLedger, Message: broker.Outgoing{Body: []byte(m.MessageID)}}}
		})
	})
}

// checkFrontDoor must come before checkRoute, which ends the worker.
func (w *world) checkFrontDoor() []string {
	if !w.has[frontDoor] {
		return nil
	}
	defer w.mustPurge(frontLedger)
	return w.eventually(func() (problems []string, err error) {
		if w.isFrontDoorOverrun.Load() {
			problems = append(problems, fmt.Sprintf("more than %d bytes have waited at %q", frontBound, frontDoor))
		}
		for _, path := range []string{frontDoor, frontSmall} {
			info, err := w.broker.Queue(w.ctx, path)
			if err != nil || info.Counts != (broker.Counts{}) {
				problems = append(problems, fmt.Sprintf("rule 4: %q counts %+v (%v)", path, info.Counts, err))
			}
		}
		booked := map[string][]string{}
		err = w.eachMessage(&entity{name: frontLedger}, func(m *broker.Message) {
			client, _, _ := strings.Cut(string(m.Body), "-")
			booked[client] = append(booked[client], string(m.Body))
		})
		for client := range frontOptions {
			problems = append(problems, w.misbooked(client, booked[client])...)
		}
		return problems, err
	})
}

// misbooked checks that the ledger has a client's accepted messages once and in order, and no rejected one.
func (w *world) misbooked(client string, booked []string) (problems []string) {
	if !slices.IsSorted(booked) || len(slices.Compact(slices.Clone(booked))) < len(booked) {
		problems = append(problems, fmt.Sprintf("rule 1: %q has booked %v", frontSmall, booked))
	}
	for i := range frontMessages {
		id := fmt.Sprintf("%s-%02d", client, i)
		sent, doubt := w.mayHaveRun(sendToFrontDoor, id)
		isBooked := slices.Contains(booked, id)
		if isBooked && sent == never || !isBooked && sent != never && !w.excused(doubt, id) {
			problems = append(problems, fmt.Sprintf("rule 1: %q is booked: %t, after the calls %v", id, isBooked, w.find(sendToFrontDoor, id)))
		}
	}
	return problems
}

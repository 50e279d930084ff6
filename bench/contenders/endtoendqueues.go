package contenders

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"parley/bench/measure"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
)

//go:embed bullmqendtoend.mjs
var bullmqEndToEndScript []byte

// endToEndContender is one product under any load.
type endToEndContender struct {
	does string
	open func(ctx context.Context, addr string, l load) (measure.Side, error)
}

func parleyContender(guests *Guests) endToEndContender {
	does := "Send; a Go plugin that reads type and body; processed when Redis has confirmed the commit"
	return endToEndContender{does, func(ctx context.Context, addr string, l load) (measure.Side, error) {
		p, runner, err := openWith(ctx, addr, guests, guestNoop)
		if err != nil {
			return nil, err
		}
		p.activate(parleySource, runner, host.DefaultMaxReaders)
		producer, err := connectParley(ctx, addr)
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		return &closedLoop{endToEndQueue: parleyEndToEnd{parleySteady{p}, producer}, load: l}, nil
	}}
}

type parleyEndToEnd struct {
	parleySteady
	producer *redisbroker.Broker
}

func (p parleyEndToEnd) sendAll(ctx context.Context, bodies [][]byte) error {
	messages := make([]broker.Outgoing, len(bodies))
	for i, body := range bodies {
		messages[i].Body = body
	}
	_, err := p.producer.Send(ctx, parleySource, messages...)
	return err
}

func (p parleyEndToEnd) emptied(ctx context.Context, _ int) error {
	return p.holds(ctx, parleySource, 0, 0)
}

// Close implements measure.Side.
func (p parleyEndToEnd) Close() error { return errors.Join(p.producer.Close(), p.parley.Close()) }

func jetstreamContender(server NATS) endToEndContender {
	does := fmt.Sprintf("NATS JetStream %s set up as for the drain; Publish, or PublishAsync for a batch; processed when the asynchronous ack is sent", server.version)
	return endToEndContender{does, func(ctx context.Context, _ string, l load) (measure.Side, error) {
		j, err := openJetStream(ctx, server, jetstreamPrefetch)
		if err != nil {
			return nil, err
		}
		connection, err := nats.Connect(j.url)
		if err != nil {
			return nil, errors.Join(err, j.Close())
		}
		producer, err := jetstream.New(connection)
		if err != nil {
			connection.Close()
			return nil, errors.Join(err, j.Close())
		}
		return struct {
			*closedLoop
			measure.Backend
		}{&closedLoop{endToEndQueue: jetstreamEndToEnd{j, producer}, load: l}, j}, nil
	}}
}

type jetstreamEndToEnd struct {
	*jetStream
	producer jetstream.JetStream
}

func (j jetstreamEndToEnd) start(_ context.Context, done func([]byte)) error {
	return j.consume(func(m jetstream.Msg) {
		if m.Ack() == nil {
			done(m.Data())
		}
	})
}

func (j jetstreamEndToEnd) sendAll(ctx context.Context, bodies [][]byte) (err error) {
	if len(bodies) == 1 {
		_, err = j.producer.Publish(ctx, jetstreamSubject, bodies[0])
		return err
	}
	confirmations := make([]jetstream.PubAckFuture, len(bodies))
	for i, body := range bodies {
		if confirmations[i], err = j.producer.PublishAsync(jetstreamSubject, body); err != nil {
			return err
		}
	}
	for _, confirmation := range confirmations {
		select {
		case <-confirmation.Ok():
		case err := <-confirmation.Err():
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (j jetstreamEndToEnd) emptied(ctx context.Context, _ int) error { return j.jetStream.emptied(ctx) }

// Close implements measure.Side.
func (j jetstreamEndToEnd) Close() error {
	j.producer.Conn().Close()
	return j.jetStream.Close()
}

func asynqContender() endToEndContender {
	does := fmt.Sprintf("asynq Enqueue; concurrency %d, polling an empty queue every %s; processed when the handler returns", asynqConcurrency, asynqPoll)
	return endToEndContender{does, func(_ context.Context, addr string, l load) (measure.Side, error) {
		return &closedLoop{endToEndQueue: asynqEndToEnd{asynqSteady{newAsynqDrain(addr, asynqConcurrency)}}, load: l}, nil
	}}
}

type asynqEndToEnd struct{ asynqSteady }

// sendAll makes one call per body, because asynq has no batched enqueue.
func (a asynqEndToEnd) sendAll(ctx context.Context, bodies [][]byte) error {
	for _, body := range bodies {
		if err := a.send(ctx, body); err != nil {
			return err
		}
	}
	return nil
}

func (a asynqEndToEnd) emptied(_ context.Context, sent int) error {
	a.want = sent
	return a.settledWith(0)
}

func bullmqContender(node *Node) endToEndContender {
	does := fmt.Sprintf("BullMQ %s on node; add, or addBulk for a batch, in a thread of their own; 1 worker, concurrency %d, removeOnComplete; "+
		"processed at the completed event", bullmqVersion, bullmqConcurrency)
	return endToEndContender{does, func(ctx context.Context, addr string, l load) (measure.Side, error) {
		side, err := node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, bullmqConcurrency)(ctx, addr)
		if err != nil {
			return nil, err
		}
		args := []string{strconv.Itoa(l.producers), strconv.Itoa(l.batch), strconv.Itoa(l.backlog), strconv.Itoa(warmUpDivisor)}
		return side, side.(*nodeDrain).use(bullmqEndToEndScript, args)
	}}
}

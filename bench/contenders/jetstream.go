package contenders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"parley/bench/measure"
)

const (
	jetstreamSubject = "work"
	jetstreamFill    = 1000 // publishes in flight while filling
)

// jetStream is a work-queue stream in the file store, with one durable pull consumer that wants explicit acks.
type jetStream struct {
	*natsServer
	connection *nats.Conn
	client     jetstream.JetStream
	stream     jetstream.Stream
	consumer   jetstream.Consumer
	pull       jetstream.ConsumeContext
	prefetch   int
}

func openJetStream(ctx context.Context, binary NATS, prefetch int) (*jetStream, error) {
	server, err := binary.start(ctx)
	if err != nil {
		return nil, err
	}
	j := &jetStream{natsServer: server, prefetch: prefetch}
	if err := j.define(ctx); err != nil {
		return nil, errors.Join(err, j.Close())
	}
	return j, nil
}

func (j *jetStream) define(ctx context.Context) (err error) {
	if j.connection, err = nats.Connect(j.url); err != nil {
		return err
	}
	if j.client, err = jetstream.New(j.connection); err != nil {
		return err
	}
	j.stream, err = j.client.CreateStream(ctx, jetstream.StreamConfig{
		Name: jetstreamSubject, Retention: jetstream.WorkQueuePolicy, Storage: jetstream.FileStorage,
	})
	if err != nil {
		return err
	}
	j.consumer, err = j.stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: "workers", AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: max(2*j.prefetch, 1000),
	})
	return err
}

// consume uses Consume, which prefetches and which the client's manual recommends over Fetch.
func (j *jetStream) consume(handle jetstream.MessageHandler) (err error) {
	j.pull, err = j.consumer.Consume(handle, jetstream.PullMaxMessages(j.prefetch))
	return err
}

// emptied fails until the server has applied every ack, which removes the message from a work queue.
func (j *jetStream) emptied(ctx context.Context) error {
	info, err := j.stream.Info(ctx)
	if err == nil && info.State.Msgs > 0 {
		err = fmt.Errorf("the stream still has %d messages", info.State.Msgs)
	}
	return err
}

// Close implements measure.Side.
func (j *jetStream) Close() error {
	if j.pull != nil {
		j.pull.Stop()
	}
	j.connection.Close()
	return j.stop()
}

// jetstreamDrain acks each message without waiting for the server's confirmation.
type jetstreamDrain struct {
	*jetStream
	count *measure.Count
}

func jetstreamWorkload(messages int, server NATS, prefetch int) measure.Workload {
	return measure.Workload{
		Name: JetStream, Kind: measure.Rate, Count: messages,
		Does: fmt.Sprintf("NATS JetStream %s, work queue, file store with its default sync interval, pull consumer with Consume and %d messages in flight, "+
			"native handler that acks asynchronously; until the stream is empty; server CPU is that of nats-server", server.version, prefetch),
		Open: func(ctx context.Context, _ string) (measure.Side, error) {
			j, err := openJetStream(ctx, server, prefetch)
			return &jetstreamDrain{jetStream: j}, err
		},
	}
}

// Prepare fills the stream while nobody consumes.
func (d *jetstreamDrain) Prepare(ctx context.Context, n int) error {
	d.count = measure.NewCount(n)
	body := []byte(measure.Body())
	for sent := 1; sent <= n; sent++ {
		if _, err := d.client.PublishAsync(jetstreamSubject, body); err != nil {
			return err
		}
		if sent%jetstreamFill == 0 || sent == n {
			select {
			case <-d.client.PublishAsyncComplete():
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// Run ends when the server has applied the last ack.
func (d *jetstreamDrain) Run(ctx context.Context) error {
	err := d.consume(func(m jetstream.Msg) {
		if m.Ack() == nil {
			d.count.Add(1)
		}
	})
	if err != nil {
		return err
	}
	if err := d.count.Wait(ctx); err != nil {
		return err
	}
	return measure.Until(ctx, time.Millisecond, func() error { return d.emptied(ctx) })
}

// Verify implements measure.Side.
func (d *jetstreamDrain) Verify(context.Context) error { return d.count.Check() }

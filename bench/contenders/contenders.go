package contenders

import (
	"context"
	"fmt"
	"slices"

	"parley/bench/measure"
)

// Names of the workloads of the peers and of bare Redis.
const (
	BareDrain      = "bare"
	BareSend       = "bare+xadd"
	BareAppend     = "bare-append"
	BareSends      = "bare-sends"
	BareLatency    = "bare-latency"
	BareMemory     = "bare-memory"
	BarePublish1   = "bare-publish-1"
	BarePublish10  = "bare-publish-10"
	BarePublish100 = "bare-publish-100"
	Asynq          = "asynq"
	AsynqSend      = "asynq+enqueue"
	AsynqEnqueue   = "asynq-enqueue"
	AsynqBodies    = "asynq-bodies"
	AsynqTriage    = "asynq-triage"
	JetStream      = "jetstream"
	Watermill      = "watermill"
	BullMQDrain    = "bullmq"
	GroupMQDrain   = "groupmq"
)

// Each peer runs at the concurrency that was fastest in [Sweep].
const (
	asynqConcurrency       = 512
	asynqTriageConcurrency = 512
	jetstreamPrefetch      = 8192
	watermillSubscribers   = 128
	bullmqConcurrency      = 64
	groupmqConcurrency     = 16
)

// The slower a contender, the fewer messages it gets: shares of the messages
// that bare Redis and Parley drain, so that all run for about as long.
const (
	asynqShare        = 0.16
	asynqSendShare    = 0.10
	asynqLargeShare   = 0.10
	parleyLargeShare  = 0.20
	parleyTriageShare = 0.30
	watermillShare    = 0.32
	bullmqShare       = 0.12
	groupmqShare      = 0.12
	sendsShare        = 0.40
	leastMessages     = 64
	// largeBody is the size of the bodies of the two rows that are about size.
	largeBody = 16 << 10
	// latencyShare makes 1,000 samples of 100,000 messages.
	latencyShare = 0.01
)

// Peers returns the workloads that Parley is measured against, for so many
// messages at full speed.
func Peers(messages int, node *Node, nats NATS) []measure.Workload {
	return slices.Concat(bareWorkloads(messages), barePublishers(messages), peerWorkloads(messages, node, nats))
}

// share is a part of the messages, leastMessages at least.
func share(messages int, part float64) int {
	return max(leastMessages, int(float64(messages)*part))
}

// bareWorkloads are the floor: what Redis does when nothing is promised.
func bareWorkloads(messages int) []measure.Workload {
	drain := fmt.Sprintf("%d readers, each XREADGROUP COUNT %d, then one pipeline with one XACK and one XDEL of all its ids; "+
		"entries have 1 field, the body", bareReaders, bareBatch)
	return []measure.Workload{
		{
			Name: BareDrain, Kind: measure.Rate, Count: messages, Open: openBare(false),
			Does: drain,
		},
		{
			Name: BareSend, Kind: measure.Rate, Count: messages, Open: openBare(true),
			Does: drain + "; the pipeline also has one XADD a message to a second stream, 1 field, the body",
		},
		{
			Name: BareAppend, Kind: measure.Rate, Count: messages, Open: openBareAppend(0),
			Does: fmt.Sprintf("1 goroutine, pipelines of %d XADD, 1 field, the body", bareBatch),
		},
		{
			Name: BareSends, Kind: measure.Rate, Count: share(messages, sendsShare), Open: openBareAppend(asynqSenders),
			Does: fmt.Sprintf("%d goroutines, one XADD a round trip, 1 field, the body", asynqSenders),
		},
		{
			Name: BareLatency, Kind: measure.Latency, Count: share(messages, latencyShare), Open: openBareLatency,
			Does: fmt.Sprintf("XADD until an XREADGROUP COUNT 1 that was blocked returns, then XACK and XDEL; %s of rest before each", idlePause),
		},
		{
			Name: BareMemory, Kind: measure.Memory, Count: messages, Open: openBareWaiting,
			Does: "stream entries of 1 field, the body, default stream node size",
		},
	}
}

// barePublishers are the floor of topics.
func barePublishers(messages int) (all []measure.Workload) {
	for _, to := range publishTo {
		all = append(all, measure.Workload{
			Name: to.bare, Kind: measure.Rate, Count: copiesOf(messages, to.subscriptions), Open: openBarePublish(to.subscriptions),
			Does: fmt.Sprintf("entries: 1 goroutine, pipelines of %d XADD, 1 field, the body, round robin to %d streams", publishBatch, to.subscriptions),
		})
	}
	return all
}

// peerWorkloads are the same work with other libraries.
func peerWorkloads(messages int, node *Node, nats NATS) []measure.Workload {
	return []measure.Workload{
		asynqWorkload(messages, asynqConcurrency),
		{
			Name: AsynqSend, Kind: measure.Rate, Count: share(messages, asynqSendShare), Open: openAsynq(measure.Body(), true, asynqConcurrency),
			Does: fmt.Sprintf("asynq, concurrency %d, native handler that enqueues the payload on a second queue (not atomic)", asynqConcurrency),
		},
		{
			Name: AsynqBodies, Kind: measure.Rate, Count: share(messages, asynqLargeShare), Open: openAsynq(measure.BodyOf(largeBody), false, asynqConcurrency),
			Does: fmt.Sprintf("asynq, concurrency %d, payloads of %d bytes, native handler that does nothing", asynqConcurrency, largeBody),
		},
		asynqTriageWorkload(messages, asynqTriageConcurrency),
		{
			Name: AsynqEnqueue, Kind: measure.Rate, Count: share(messages, asynqShare), Open: openAsynqEnqueue,
			Does: fmt.Sprintf("asynq Enqueue from %d goroutines, one task a call", asynqSenders),
		},
		asynqHTTPWorkload(messages),
		asynqAPIWorkload(messages),
		jetstreamWorkload(messages, nats, jetstreamPrefetch),
		watermillWorkload(messages, watermillSubscribers),
		bullmqWorkload(messages, node, bullmqConcurrency),
		groupmqWorkload(messages, node, groupmqConcurrency),
	}
}

func asynqWorkload(messages, concurrency int) measure.Workload {
	return measure.Workload{
		Name: Asynq, Kind: measure.Rate, Count: share(messages, asynqShare), Open: openAsynq(measure.Body(), false, concurrency),
		Does: fmt.Sprintf("asynq, concurrency %d, native handler that does nothing, up to %d connections", concurrency, asynqPool),
	}
}

func watermillWorkload(messages, subscribers int) measure.Workload {
	return measure.Workload{
		Name: Watermill, Kind: measure.Rate, Count: share(messages, watermillShare),
		Open: func(_ context.Context, addr string) (measure.Side, error) { return openWatermill(addr, subscribers) },
		Does: fmt.Sprintf("watermill-redisstream, %d subscribers in one consumer group, native handler that acks; "+
			"reads COUNT 1, 3 fields an entry, never deletes an entry", subscribers),
	}
}

func bullmqWorkload(messages int, node *Node, concurrency int) measure.Workload {
	return measure.Workload{
		Name: BullMQDrain, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, concurrency),
		Does: fmt.Sprintf("BullMQ %s on node, 1 worker, concurrency %d, empty handler, removeOnComplete", bullmqVersion, concurrency),
	}
}

func groupmqWorkload(messages int, node *Node, concurrency int) measure.Workload {
	return measure.Workload{
		Name: GroupMQDrain, Kind: measure.Rate, Count: share(messages, groupmqShare), Open: node.open(npmPackage{"groupmq", groupmqVersion, groupmqScript}, concurrency),
		Does: fmt.Sprintf("GroupMQ %s on node, %d groups, round robin, one job of a group at a time, in order; 1 worker, concurrency %d, empty handler, "+
			"keeps no completed job", groupmqVersion, parleyConversations, concurrency),
	}
}

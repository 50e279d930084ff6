package effect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// Encoder checks the effects that a handler stages, and writes them as the scripts take them.
type Encoder struct {
	conn      *conn.Client
	dir       *catalog.Directory
	endpoints *catalog.Endpoints
	promoter  *promote.Promoter
}

// New returns an Encoder that uses the definitions in dir.
func New(conn *conn.Client, dir *catalog.Directory, endpoints *catalog.Endpoints, promoter *promote.Promoter) *Encoder {
	return &Encoder{conn: conn, dir: dir, endpoints: endpoints, promoter: promoter}
}

// List is the vector of the effects of a call, as scripts/lazy/effects.lua reads it.
type List struct {
	Effects  []any
	Neffects int
	Ids      []string // of the messages that the effects send
	Holder   string   // the lock token's reader under whose group lock they run, if they come from outside a handler

	isReceipt bool // it leaves out the effects that settle a message, though the uids of sends depend on them
}

// add adds one effect of unit number u: its kind, and then its arguments.
func (c *List) add(u int, effect ...any) {
	c.Effects = append(append(c.Effects, u), effect...)
	c.Neffects++
}

// OnTrial marks unit number u as run by a canary. It must precede the unit's effects.
func (c *List) OnTrial(u int) { c.add(u, "N") }

// JoinBatch makes one unit of the size plain commits from number u on, so that a rejected effect rolls back all of them.
func (c *List) JoinBatch(u, size int) { c.add(u, "U", size) }

// EncodeEffects adds the effects of unit number u to a call.
func (en *Encoder) EncodeEffects(ctx context.Context, c *List, u int, queue string, unit *model.Unit, effects []model.Effect) error {
	if last := len(effects) - 1; last >= 0 && effects[last].Kind == model.EffectReceipt {
		if err := c.AddReceipt(u, effects[last].Receipt); err != nil {
			return err
		}
		effects = slices.DeleteFunc(slices.Clone(effects), func(e model.Effect) bool { return !e.SettlesMessage() })
	}
	if known := en.dir.Now(); known.IsPlugin(queue) {
		// Hosts check the grants of one config file, but another file may have a template too.
		if slices.ContainsFunc(effects, func(e model.Effect) bool { return e.Queue != queue && known.IsPlugin(e.Queue) }) {
			return broker.ErrForbidden.With("a template's plugin cannot reach the queue of another; narrow the grants of its template")
		}
		effects = fromPlugin(queue, effects)
	}
	var handles []string
	var lastBegun string
	for i := range effects {
		if IsDialogCall(&effects[i]) {
			continue
		}
		if e := &effects[i]; e.Kind == model.EffectBegin {
			lastBegun = e.Conversation
			en.endpoints.NoteBegin(lastBegun)
		} else if e.Kind == model.EffectSend && e.Conversation != lastBegun {
			handles = append(handles, e.Conversation)
		}
	}
	var info map[string]*record.Endpoint
	if len(handles) > 0 {
		var err error
		if info, err = en.endpoints.EndpointInfo(ctx, en.conn.Keys().Prefix(queue), handles, server.CallTimeout); err != nil {
			return err
		}
	}
	growsState := false
	ids := identities{queue: queue, unit: unit, effects: effects}
	for i := range effects {
		if overruled(effects, i) || c.isReceipt && effects[i].SettlesMessage() {
			continue
		}
		if id := effects[i].Message.MessageID; id != "" {
			c.Ids = append(c.Ids, id)
		}
		if effects[i].Kind == model.EffectBegin { // later effects of this unit may use the new dialog
			info = withBegun(info, &effects[i])
		}
		args, err := en.encodeEffect(ctx, en.conn.Keys().Prefix(queue), &effects[i], unit, info, &ids)
		if err != nil {
			return err
		}
		c.add(u, args...)
		if effects[i].IsText {
			c.markText(u, args)
		}
		growsState = growsState || effects[i].Kind == model.EffectPutState
	}
	if growsState {
		en.limitState(c, u, queue)
	}
	return nil
}

// limitState has the scripts check the state that unit u leaves against the queue's max_state_size.
func (en *Encoder) limitState(c *List, u int, queue string) {
	if q, _ := en.dir.Now().Queue(queue); q.Settings.MaxStateSize > 0 {
		c.add(u, "L", q.Settings.MaxStateSize)
	}
}

// withBegun adds the immutable endpoint fields of a dialog that this unit begins.
func withBegun(info map[string]*record.Endpoint, e *model.Effect) map[string]*record.Endpoint {
	if info == nil {
		info = map[string]*record.Endpoint{}
	}
	info[e.Conversation] = &record.Endpoint{Role: "I", Service: e.From, FarService: e.To, Contract: cmp.Or(e.Contract, broker.ContractDefault)}
	return info
}

func (en *Encoder) encodeEffect(ctx context.Context, prefix string, e *model.Effect, unit *model.Unit, info map[string]*record.Endpoint, ids *identities) ([]any, error) {
	group := ""
	if unit != nil {
		group = unit.Group
	}
	if IsDialogCall(e) {
		return en.encodeDialogCall(ctx, ids.queue, &unit.Messages[0], e)
	}
	if err := checkIndex(unit, e); err != nil {
		return nil, err
	}
	switch e.Kind {
	case model.EffectSend:
		known, endpoint := en.dir.Now(), info[e.Conversation]
		code, text, err := known.Arrival(ctx, endpoint, &e.Message)
		if err != nil {
			return nil, err
		}
		body := record.Body{Bytes: e.Message.Body}
		if endpoint != nil && len(body.Bytes) >= record.MinCompressed {
			body = known.StoredBody(known.QueueServing(endpoint.FarService), body.Bytes)
		}
		rest := record.RestOf(&e.Message, e.Message.MessageID)
		if e.Message.IsCall {
			rest = record.WithJobOptions(rest, &e.Message, "")
		}
		return []any{"S", e.Conversation, body.Mark(record.WithUID(rest, ids.next(e).uid)), body.Bytes, code, text}, nil
	case model.EffectSendTo:
		return en.encodeSendTo(e, ids.next(en.identifying(e)), en.isSentBack(e, ids)), nil
	case model.EffectBegin:
		return encodeBegin(e), nil
	case model.EffectEnd:
		code := ""
		if e.Code != 0 {
			code = strconv.Itoa(e.Code)
		}
		mode := record.Flag(e.Cleanup)
		if e.Reason == model.ReasonNoConversation {
			mode = "keep" // dead-letter the unread messages
		}
		return []any{"E", e.Conversation, code, strings.ToValidUTF8(e.Text, "\uFFFD"), mode, record.Context(&e.Message)}, nil
	case model.EffectTimer:
		return en.encodeTimer(ctx, prefix, e)
	case model.EffectCancelTimer:
		return []any{"X", e.Conversation}, nil
	case model.EffectMove:
		return []any{"M", e.Conversation, record.DialogGroup(e.Group)}, nil
	case model.EffectCommandEnd:
		return []any{"C", record.Escape(e.Queue), "end", e.Conversation, strconv.Itoa(e.Code), strings.ToValidUTF8(e.Text, "\uFFFD"), ""}, nil
	case model.EffectCommandEnable:
		return []any{"C", record.Escape(e.Queue), "enable", "", "", "", strconv.FormatInt(e.Epoch, 10)}, nil
	case model.EffectDeadLetter:
		return []any{"D", unit.Messages[e.Index].Ref, record.EscapeReason(e.Reason), record.EscapeReason(e.Text)}, nil
	case model.EffectDefer:
		return []any{"F", unit.Messages[e.Index].Ref}, nil
	case model.EffectRetry:
		return encodeRetry(unit, e)
	case model.EffectJobResult:
		return encodeResult(unit, e), nil
	case model.EffectJournal:
		return append([]any{"W"}, record.JournalArgs(&unit.Messages[0], e.Journal)...), nil
	case model.EffectChild:
		return en.encodeChild(unit, e), nil
	case model.EffectSignal, model.EffectCancelJob:
		return encodeSignal(e, ids.next(e).uid, ids.queue, unit), nil
	case model.EffectPutState:
		return []any{"P", group, record.Escape(e.Key), e.Value}, nil
	case model.EffectDeleteState:
		return []any{"Z", group, record.Escape(e.Key)}, nil
	}
	return nil, broker.ErrNotAvailable.With("effect %d", e.Kind)
}

// overruled reports whether a later effect overrides effect i's dead-letter, retry or defer of the same message. The last one wins.
func overruled(effects []model.Effect, i int) bool {
	return effects[i].SettlesMessage() && slices.ContainsFunc(effects[i+1:], func(e model.Effect) bool {
		return e.SettlesMessage() && e.Index == effects[i].Index
	})
}

// checkDefer checks that m can be deferred.
func checkDefer(m *broker.Message) error {
	switch {
	case m.Dead != nil:
		return broker.ErrDeferDead
	case m.Conversation != "":
		return broker.ErrDeferDialog
	case m.IsJob():
		return errDeferJob
	}
	return nil
}

// checkIndex checks that an effect that settles a message names one of the unit.
func checkIndex(unit *model.Unit, e *model.Effect) error {
	if e.SettlesMessage() && (unit == nil || e.Index < 0 || e.Index >= len(unit.Messages)) {
		return broker.ErrUnknownMessage.With("message %d of the unit", e.Index)
	}
	return nil
}

func (en *Encoder) encodeSendTo(e *model.Effect, id identity, isSentBack bool) []any {
	m := &e.Message
	body := en.dir.Now().StoredBody(e.Queue, m.Body)
	rest := body.Mark(record.WithUID(record.WithJobOptions(en.rest(m, id.messageID, e.Queue), m, ""), id.uid))
	if isSentBack {
		rest = record.Unnamed(rest)
	}

	owner := record.OwnerOf(m.SessionID)
	if owner == "" && m.TTL == 0 && m.Delay == 0 {
		return []any{"q", record.Escape(e.Queue), rest, body.Bytes}
	}
	return []any{"Q", record.Escape(e.Queue), owner, record.Duration(m.TTL), record.Duration(m.Delay), rest, body.Bytes}
}

// rest encodes the variable part of the header of a message to a queue. If m has no id it gets derivedID, or else a new one.
func (en *Encoder) rest(m *broker.Outgoing, derivedID, queue string) string {
	if m.MessageID != "" {
		return record.RestOf(m, m.MessageID)
	}
	if derivedID == "" {
		derivedID = en.NewMessageID()
	}
	rest := record.RestOf(m, derivedID)
	if to, _ := en.dir.Now().Queue(queue); record.MarksUnnamed(&to.Settings) {
		return record.Unnamed(rest)
	}
	return rest
}

func encodeBegin(e *model.Effect) []any {
	group, contract := cmp.Or(e.Group, e.Conversation), cmp.Or(e.Contract, broker.ContractDefault)
	return []any{"B", e.Conversation, record.Escape(e.From), record.Escape(e.To), record.Escape(contract), record.DialogGroup(group), lifetimeOf(e), ""}
}

// lifetimeOf returns the lifetime of a new dialog in ms, or "" for none.
func lifetimeOf(begin *model.Effect) string {
	if begin.Lifetime == 0 || begin.Lifetime == model.Forever {
		return ""
	}
	return record.Duration(begin.Lifetime)
}

// encodeTimer encodes a delay as +ms, which the script adds to Redis's clock, and a cron spec as in scripts/lazy/instant.lua.
func (en *Encoder) encodeTimer(ctx context.Context, prefix string, e *model.Effect) ([]any, error) {
	if e.Cron == "" {
		if e.After < 0 || e.After > model.MaxLifetime {
			return nil, broker.ErrTimerValue.With("a timer of %v; use 0s to 2147483647s", e.After)
		}
		if e.After == 0 {
			return []any{"X", e.Conversation}, nil
		}
		return []any{"T", e.Conversation, "+" + strconv.FormatInt(ceilMS(e.After), 10), "", record.Context(&e.Message)}, nil
	}
	first, err := en.promoter.FirstInstantOfNew(ctx, prefix, e.Cron, e.Zone)
	if err != nil {
		return nil, err
	}
	return []any{"T", e.Conversation, first, record.Cron(e.Cron, e.Zone), record.Context(&e.Message)}, nil
}

func ceilMS(d time.Duration) int64 { return int64((d + time.Millisecond - 1) / time.Millisecond) }

// EffectError turns a script's refusal into an error of the catalogue.
func EffectError(code string) error {
	for _, e := range []*broker.Error{
		broker.ErrConversationEnded, broker.ErrUnknownConversation, broker.ErrConversationState, broker.ErrSendRetention, broker.ErrUnknownService,
		broker.ErrGroupService, broker.ErrTimerBeyondLifetime, broker.ErrTimerState, broker.ErrMoveState, broker.ErrMoveTarget,
	} {
		if code == strconv.Itoa(e.Number) {
			return e
		}
	}

	for _, e := range []*broker.Error{
		broker.ErrGroupLocked, broker.ErrParked, broker.ErrStateSize, broker.ErrNoState, broker.ErrDeferDialog, broker.ErrDeferDead,
		broker.ErrDeadLetterAgain,
	} {
		if code == e.Reason {
			return e
		}
	}

	switch code {
	case broker.ErrUnknownEntity.Reason:
		return broker.ErrUnknownEntity.With("a queue that a handler sends to")
	case broker.ErrHeaderSize.Reason:
		return broker.ErrHeaderSize.With("the message would have more than %d bytes of them with those that are to be changed", model.MaxHeaderSize)
	case broker.ErrNotForJobs.Reason:
		return errDeferJob
	case "LOST":
		return broker.ErrLockLost
	}
	return fmt.Errorf("the broker refused an effect: %s", code)
}

var idCounter atomic.Int64

// NewMessageID generates an id for a message that has none. It is short, because every entry stores it and Redis rounds
// the memory of a dozen entries up to the allocator's next size.
func (en *Encoder) NewMessageID() string {
	return en.conn.Producer()[:10] + strconv.FormatInt(idCounter.Add(1), 36)
}

// CheckPlain validates a plain message for queue q before anything is sent.
func CheckPlain(m *broker.Outgoing, q *broker.QueueSettings) error {
	if q.RequiresSession && m.SessionID == "" {
		return broker.ErrNoSession.With("queue %q has requires_session: give each message a session id", q.Name).WithHint(" (send --session)")
	}
	if err := cmp.Or(model.CheckPlainType(m.Type), checkJobStart(m, q)); err != nil {
		return err
	}
	return model.CheckOutgoing(m, q.MaxMessageSize)
}

package redisbroker

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// rewriting has the functions of scripts/lib and scripts/lazy read one value of each form, and write it anew from its parts. The values are, in
// order, a header, a dead letter's, a reference, a lock, a reader's record, a lock token's, counts, a conversation.
const rewriting = `
local P = string.sub(KEYS[1], 1, -5)
local c = {P = P, lock = {}, cv = {}, cvd = {}}
local f = fields(ARGV[1])
local header = header_of(owner_of(ARGV[1]), tonumber(f[2]), f[3], f[4], f[5], f[6], table.concat(f, '|', 7))
local d = fields(ARGV[2])
local till = d[4] ~= '' and int(d[5] + string.sub(d[4], 2)) or ''
local alive = header_of(d[10], tonumber(d[2]), d[11], till, d[5], d[6], table.concat(d, '|', 7, 9))
local dead = dead_header(alive, d[12], d[13], d[14], d[15], tonumber(d[16]), tonumber(d[17]), d[18], d[19], d[20])
local stream, id = lane_of(c, ARGV[3])
local ref = ref_of(string.sub(stream, #P + 3), id, '|||||' .. (list_of(ARGV[3]) == 't' and 'T' or 'E'))
local holder, mark, waiting = lock_parse(ARGV[4])
local lock = holder .. mark ~= '' and lock_value(holder .. mark, waiting) or ''
local list, plain = win_parse(ARGV[5])
local win = {string.match(ARGV[5], '^#%d*\n') or ''}
for _, u in ipairs(list) do win[#win + 1] = win_line(u.slot, table.concat(u.refs, ','), u.g) end
if plain then win[#win + 1] = '* ' .. plain .. '\n' end
call('HSET', P .. 'win', 'p:1', ARGV[6])
call('ZADD', P .. 'rd', 1, 'p:1')
local token = held_by(c, 0, {'p:1'})[1]
local a, r, u, changes = att_parse(ARGV[7], ARGV[9])
call('HSET', P .. 'cv', 'h', ARGV[8])
local conv = conv_get(c, 'h')
c.cvd.h = true
call('HDEL', P .. 'cv', 'h')
flush_conversations(c)
return {header, dead, ref, lock, table.concat(win), int(token.size) .. ' ' .. token.ref .. ' ' .. token.g,
  att_value(a, r, ARGV[9], u, changes), call('HGET', P .. 'cv', 'h'), int(seq_of(ARGV[3])), int(place_of(ARGV[3]))}
`

var (
	anyText = rapid.Custom(func(t *rapid.T) string {
		return string(rapid.SliceOfN(rapid.OneOf(rapid.SampledFrom([]byte("%|&=,{}+-~!#*@/: \x00\n\x7f\xff41")), rapid.Byte()), 0, 12).Draw(t, "bytes"))
	})
	validText  = anyText.Filter(utf8.ValidString)
	anyNumber  = rapid.Int64Range(0, 1<<50)
	handle     = rapid.StringMatching(`[0-9a-f]{8}-[0-9a-f]{4}-[48][0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}`)
	lane       = rapid.SampledFrom([]string{"1", record.UsualLane, "10", record.SystemLane, record.BackLane})
	readerName = rapid.SampledFrom([]string{"r:web1:K5QZ:2", "r:a-b:c:10", "p:6f1d"})
)

func numeral(t *rapid.T, what string) string { return strconv.FormatInt(anyNumber.Draw(t, what), 10) }

// anyRef is a reference of any lane.
func anyRef(t *rapid.T) record.Ref {
	l, second := lane.Draw(t, "lane"), int64(0)
	if l == record.BackLane {
		second = anyNumber.Draw(t, "first number")
	}
	kind := rapid.SampledFrom([]broker.Kind{broker.KindDialogTimer, broker.KindError}).Draw(t, "kind")
	return record.RefIn(l, fmt.Sprintf("%d-%d", anyNumber.Draw(t, "number"), second), kind)
}

// anyGroup is the name of a lock, or "" of a plain message.
func anyGroup(t *rapid.T) string {
	switch rapid.IntRange(0, 2).Draw(t, "owner") {
	case 0:
		return ""
	case 1:
		return record.SessionGroup("s" + validText.Draw(t, "session"))
	}
	return record.DialogGroup(handle.Draw(t, "group"))
}

// anyHeader is the header of a message of any kind.
func anyHeader(t *rapid.T) record.Header {
	m := broker.Outgoing{Type: validText.Draw(t, "type"), Properties: map[string]string{"k" + validText.Draw(t, "key"): anyText.Draw(t, "value")}}
	m.Subject = anyText.Draw(t, "subject")
	_ = m.SetProperty("typed", anyNumber.Draw(t, "typed")) // a whole number always has a type
	rest, _ := record.ParseRest(record.RestOf(&m, validText.Draw(t, "id")))
	h := record.Header{Size: numeral(t, "size"), Enqueued: numeral(t, "enqueued"), Kind: string(broker.KindApp), Rest: rest}
	if rapid.Bool().Draw(t, "resubmitted") {
		h.Again = numeral(t, "again")
		if rapid.Bool().Draw(t, "more than once") {
			h.Again += "," + numeral(t, "times")
		}
	}
	if group := anyGroup(t); !record.IsDialogGroup(group) {
		h.Owner, h.Expires = group, numeral(t, "expires")
		return h
	}
	h.Owner, h.Seq = handle.Draw(t, "handle"), numeral(t, "seq")
	h.Kind = string(rapid.SampledFrom([]broker.Kind{broker.KindApp, broker.KindEndDialog, broker.KindError, broker.KindDialogTimer}).Draw(t, "kind"))
	return h
}

// deadly is the header of the dead letter that a message becomes.
func deadly(t *rapid.T, h record.Header) record.Header {
	h.Dead = &record.Dead{
		Owner: h.Owner, Seq: h.Seq, Number: numeral(t, "number"), Reason: record.EscapeReason(anyText.Draw(t, "reason")),
		Description: record.EscapeReason(anyText.Draw(t, "description")), At: numeral(t, "at"), Deliveries: numeral(t, "deliveries"),
		Rollbacks: numeral(t, "rollbacks"), LastError: record.EscapeReason(anyText.Draw(t, "last error")), Group: anyGroup(t), Source: record.Escape("q" + validText.Draw(t, "queue")),
	}
	if h.Expires != "" {
		h.Expires = "+" + numeral(t, "time to live")
	}
	h.Owner, h.Seq = "", ""
	return h
}

func anyLock(t *rapid.T) record.Lock {
	l := record.Lock{Waiting: anyNumber.Draw(t, "waiting"), State: rapid.SampledFrom([]record.LockState{record.LockHeld, record.LockReady, record.LockResting, record.LockParked}).Draw(t, "state")}
	if l.State == record.LockHeld {
		l.Holder = readerName.Draw(t, "holder")
	}
	return l
}

func anyWindow(t *rapid.T) record.Window {
	w := record.Window{Call: numeral(t, "call"), Plain: append([]int(nil), rapid.SliceOfN(rapid.IntRange(0, 99), 0, 3).Draw(t, "plain")...)}
	for range rapid.IntRange(0, 3).Draw(t, "units") {
		u := record.Unit{Slot: rapid.IntRange(0, 99).Draw(t, "slot"), Group: anyGroup(t)}
		for range rapid.IntRange(1, 3).Draw(t, "refs") {
			u.Refs = append(u.Refs, anyRef(t).String())
		}
		w.Units = append(w.Units, u)
	}
	return w
}

func anyConversation(t *rapid.T) record.Conversation {
	c := record.Conversation{
		Lock: record.DialogGroup(handle.Draw(t, "group")), Lane: "7", State: broker.StateConversing, NextSend: anyNumber.Draw(t, "next send"),
		NextReceive: anyNumber.Draw(t, "next receive"), InTransmission: anyNumber.Draw(t, "in transmission"), Unsequenced: anyNumber.Draw(t, "unsequenced"), Timers: 1,
	}
	for range rapid.IntRange(0, 2).Draw(t, "lost") {
		c.Lost = append(c.Lost, record.Gap{From: anyNumber.Draw(t, "from"), To: anyNumber.Draw(t, "to")})
	}
	if rapid.Bool().Draw(t, "has asked") {
		c.UnansweredSince, c.UnansweredTypes = "1", rapid.SampledFrom([]string{"", ",", "a,b,"}).Draw(t, "types")
	}
	return c
}

// scriptsAgree returns a check of one value of each form: Go writes it, the scripts read it and write it anew, and Go reads the same.
func scriptsAgree(tb testing.TB, url string) func(*rapid.T) {
	b, err := Open(tb.Context(), Options{URL: url, Namespace: redistest.Namespace(tb)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = b.Close() })
	source, err := scripts.JoinParts(strings.Fields("names base entry lock readers stored foreign waits notify attempt giveback tokens"), rewriting)
	if err != nil {
		tb.Fatal(err)
	}
	ctx := tb.Context() // a fuzz target may not ask for it
	return func(t *rapid.T) {
		head, ref, lock, win, conv := anyHeader(t), anyRef(t), anyLock(t), anyWindow(t), anyConversation(t)
		dead := deadly(t, anyHeader(t))
		token := record.Token{Size: int(anyNumber.Draw(t, "size")), Ref: anyRef(t).String(), Group: anyGroup(t), Client: anyText.Draw(t, "client")}
		atts := record.Attempts{Deliveries: int(anyNumber.Draw(t, "deliveries")), Rollbacks: int(anyNumber.Draw(t, "rollbacks")), Epoch: numeral(t, "epoch"), Uncertain: int(anyNumber.Draw(t, "uncertain"))}
		atts.Changes = rapid.SampledFrom([]string{"", "k=v", "a,i=9&b=x%2Cy"}).Draw(t, "changes")
		v, err := b.conn.Redis().Eval(ctx, source, []string{b.conn.Keys().Prefix("q") + "meta"}, head.String(), dead.String(), ref.String(), formatLock(lock),
			formatWindow(win), formatToken(token), formatAttempts(atts), formatConversation(conv), atts.Epoch).StringSlice()
		if err != nil {
			t.Fatal(err)
		}
		gotHead, ok := record.ParseHeader(v[0])
		gotDead, dok := record.ParseHeader(v[1])
		gotAtts, aok := record.ParseAttempts(v[6])
		gotConv, cok := record.ParseConversation(v[7])
		if !ok || !dok || !aok || !cok {
			t.Fatalf("got %q, which Go cannot read", v)
		}
		gotToken := record.ParseToken(v[5])
		gotToken.Client = token.Client // the scripts keep it for people
		want := []any{head, dead, ref, lock, win, token, atts, conv, record.SeqOf(ref.ID)}
		got := []any{gotHead, gotDead, parseRef(v[2]), record.ParseLock(v[3]), record.ParseWindow(v[4]), gotToken, gotAtts, gotConv, record.Int(v[8])}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("the scripts read or write it otherwise (-want +got):\n%s", d)
		}
		place := record.SeqOf(ref.ID)
		if ref.Lane == record.BackLane {
			place = record.FirstSeqOf(ref.ID)
		}
		if record.Int(v[9]) != place {
			t.Errorf("%s has place %s for the scripts, want %d", ref, v[9], place)
		}
	}
}

// TestScriptsAndRecordAgree holds the two homes of the stored form to each other, on both servers.
func TestScriptsAndRecordAgree(t *testing.T) {
	t.Run("real", func(t *testing.T) { rapid.Check(t, scriptsAgree(t, redistest.Shared(t).URL())) })
	t.Run("embedded", func(t *testing.T) {
		tier.NoRace(t)
		rapid.Check(t, scriptsAgree(t, redistest.StartEmbedded(t).URL()))
	})
}

func FuzzScriptsAndRecordAgree(f *testing.F) {
	seed := make([]byte, 1<<14) // each drawn value takes eight bytes of it
	for i := range seed {
		seed[i] = byte(i * i >> 3)
	}
	f.Add(seed)
	f.Fuzz(rapid.MakeFuzz(scriptsAgree(f, redistest.Shared(f).URL())))
}

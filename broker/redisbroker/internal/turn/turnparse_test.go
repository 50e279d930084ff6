package turn

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// unconnected is a client that has no server.
func unconnected() *conn.Client {
	return &conn.Client{Clock: &conn.Clock{Server: server.New(server.Options{}, "ns", nil, false)}}
}

// reading returns a reader as it stands between two turns: it settles a plain unit and one of a group.
func reading() (*Reader, *Request) {
	r := (&Readers{conn: unconnected(), dir: catalog.NewDirectory(nil, nil)}).newReader("{ns/q}:", "q", model.DefaultLease)
	r.wantsEps = false
	var settle []model.Settlement
	for i, g := range []string{"", "s:x"} {
		u := &model.Unit{ID: uint64(i + 1), Slot: i, Group: g}
		r.held[u.ID], r.nextID = &held{unit: u}, u.ID
		settle = append(settle, model.Settlement{Unit: u})
	}
	r.held[2].streak = &streak{began: time.Now().Add(time.Hour), units: 3} // so that it cannot end by time
	return r, r.request(&model.TurnRequest{}, settle)
}

// read reads a reply with one body, and takes it on. A tab stands between the parts of s.
func read(r *Reader, q *Request, s string) (model.TurnReply, error) {
	var list []any
	for part := range strings.SplitSeq(s, "\t") {
		list = append(list, part)
	}
	reply, ok := readTurn(append(list, "a\nb"), r.decode, false)
	if !ok {
		return model.TurnReply{}, corruptTurn("q")
	}
	return r.accept(q, reply)
}

const (
	replyHead  = "ON\n1000000\n1\n0\n7\n1000500\n0\n1024\n0\n"
	noRange    = "0\n\n\n"
	replyPlain = "\t5 9-0 \n\t\n\t|3|||1000000|S|m9||k=v"
	replyUnit  = "\t0 9-0 s:x\n\t 2,1,0\n\ts:x|3|||1000000|S|m9||k=v"
)

func TestTheReplyOfATurn(t *testing.T) {
	r, q := reading()
	rep, err := read(r, q, replyHead+"1\n2 LOST\n\n1\n"+noRange+replyUnit)
	if err != nil {
		t.Fatal(err)
	}
	if !rep.Again || rep.Alone || rep.Off || rep.Waiting != 7 || rep.Now.UnixMilli() != 1_000_000 || rep.NextDue.UnixMilli() != 1_000_500 {
		t.Errorf("got %+v", rep)
	}
	if rep.Results[0].Consequence != model.Committed || rep.Results[1].Consequence != model.Lost || !errors.Is(rep.Results[1].Err, broker.ErrLockLost) {
		t.Errorf("got results %+v", rep.Results)
	}
	if len(rep.Units) != 1 || rep.Units[0].Group != "s:x" || len(rep.Units[0].Messages) != 1 {
		t.Fatalf("got units %+v", rep.Units)
	}
	m := rep.Units[0].Messages[0]
	if string(m.Body) != "a\nb" || m.DeliveryCount != 2 || m.PoisonCount != 1 || m.SessionID != "x" || m.Status != broker.StatusLocked || m.Properties["k"] != "v" {
		t.Errorf("got %+v", m)
	}
	if len(r.held) != 1 || r.held[3] == nil || r.held[3].streak.units != 4 {
		t.Errorf("got held %v; want unit 3 alone, with a streak of 4", r.held)
	}
}

func TestAPlainMessageBehindWhatWasHeldBefore(t *testing.T) {
	r, q := reading()
	rep, err := read(r, q, replyHead+"0\n\n1\n"+noRange+"\t#4\n2 7-0,8-0 s:y\n"+replyPlain[1:])
	if err != nil || len(rep.Units) != 1 {
		t.Fatalf("got %+v, %v", rep, err)
	}
	u := rep.Units[0]
	m := u.Messages[0]
	if u.Slot != 5 || u.Group != "" || string(m.Body) != "a\nb" || m.SequenceNumber != 9 || m.MessageID != "m9" || m.Status != broker.StatusLocked {
		t.Errorf("got %+v", u)
	}
	// The size is that of the body and of k=v.
	if got := string(record.AppendUnit(nil, u)); got != "5 9-0 \n" || r.held[u.ID].size != 5 {
		t.Errorf("got record %q of %d bytes", got, r.held[u.ID].size)
	}
}

func TestATornReplyIsAnError(t *testing.T) {
	whole := replyHead + "1\n2 LOST\n\n1\n" + noRange + replyUnit
	for _, whole := range []string{whole, replyHead + "0\n\n1\n" + noRange + replyPlain} {
		for n := range strings.LastIndexByte(whole, '\t') {
			torn := whole[:n] // the parts from here on are missing, or the end of this one is
			if end := strings.IndexByte(whole[n:], '\t'); end > 0 {
				torn += whole[n+end:]
			}
			r, q := reading()
			if _, err := read(r, q, torn); !errors.Is(err, broker.ErrCorrupt) {
				t.Errorf("%d of %d bytes: got %v, want %v", n, len(whole), err, broker.ErrCorrupt)
			}
		}
	}
	for what, s := range map[string]string{
		"a negative number of units": replyHead + "0\n\n-1\n" + noRange + replyUnit,
		"more units than bytes":      replyHead + "0\n\n99999999999\n" + noRange + replyUnit,
		"more units than lines":      replyHead + "0\n\n2\n" + noRange + replyUnit,
		"more results than bytes":    replyHead + "9999999999\n\n1\n" + noRange + replyUnit,
		"a unit without a message":   strings.Replace(whole, "9-0", "", 1),
		"a slot that is no number":   strings.Replace(whole, "0 9-0", "* 9-0", 1),
		"more messages than bodies":  strings.Replace(whole, "9-0 s:x\n\t", "8-0,9-0 s:x\n\t\n", 1),
	} {
		r, q := reading()
		if _, err := read(r, q, s); !errors.Is(err, broker.ErrCorrupt) {
			t.Errorf("%s: got %v, want %v", what, err, broker.ErrCorrupt)
		}
	}
}

func FuzzTurnReply(f *testing.F) {
	f.Add(replyHead + "0\n\n0\n" + noRange + "\t\t")
	f.Add(replyHead + "1\n2 LOST\n1 2\n1\n" + noRange + replyUnit)
	f.Add("OFF\n1\n0\n1\n0\n0\n0\n1\n0\n\n1\n\t0 1-0 \n\t\n1\nk\n1\nv\n\t|3|||1|S|||")
	f.Add(replyHead + "0\n\n1\n" + noRange + replyPlain)
	f.Add("NOGROUP\n1\n0\n1\n0\n0\n0\n0\n0\n\n0\n\t\t")
	f.Fuzz(func(t *testing.T, s string) {
		r, q := reading()
		rep, err := read(r, q, s)
		if err != nil {
			return
		}
		if len(rep.Results) != len(q.settle) {
			t.Errorf("got %d results for %d settlements", len(rep.Results), len(q.settle))
		}
		for _, u := range rep.Units {
			if len(u.Messages) == 0 || r.held[u.ID] == nil || r.held[u.ID].unit != u {
				t.Errorf("unit %+v is empty or not held", u)
			}
		}
	})
}

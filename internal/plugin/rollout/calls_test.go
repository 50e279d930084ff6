package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// caller makes the calls "METHOD URL BODY" and sends on their responses. It counts those that reach the network.
func caller(sent *int, calls ...string) *fake {
	return &fake{handle: func(inv *host.Invocation) (s model.Settlement) {
		for _, call := range calls {
			f := strings.SplitN(call, " ", 3)
			req, _ := outbound.NewRequest(f[0], f[1], []byte(f[2]))
			perform, err := inv.HTTP(req, func(context.Context) (*model.HTTPResponse, error) {
				*sent++
				return &model.HTTPResponse{Status: 200, Body: []byte(strconv.Itoa(*sent))}, nil
			})
			if err != nil {
				return breaks(inv)
			}
			resp, _ := perform(context.Background())
			s.Effects = append(s.Effects, model.Effect{Kind: model.EffectSendTo, Message: broker.Outgoing{Body: resp.Body}})
		}
		return s
	}}
}

func TestAShadowGetsRecordedResponsesAndNeverCallsOut(t *testing.T) {
	const charge, mail = `POST https://pay.test/charges {"amount": 5, "to": "a"}`, "POST https://mail.test/send hello"
	for _, c := range []struct {
		current, shadow []string
		want            string
	}{
		{[]string{charge, mail, mail}, []string{charge, mail, mail}, "1 []"},
		{[]string{charge}, []string{`POST https://pay.test/charges {"to":"a","amount":5}`}, "1 []"},
		{[]string{charge}, []string{`POST https://pay.test/charges {"amount": 6, "to": "a"}`}, "1 [http[0].body.amount]"},
		{[]string{charge}, []string{charge, charge}, "1 [http]"},
		{[]string{charge}, []string{"PUT https://pay.test/charges x"}, "1 [http]"},
		{[]string{charge, mail}, []string{charge}, "1 [effects http]"},
		{[]string{mail + strings.Repeat("x", maxRecorded)}, []string{mail}, "0 []"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var real, leaked int
			s := NewShadow(caller(&real, c.current...), caller(&leaked, c.shadow...))
			go s.Rehearse(t.Context())
			s.Run(t.Context(), live())
			synctest.Wait()
			counts := s.Take()
			got := fmt.Sprint(counts.Compared, slices.Sorted(maps.Keys(counts.Differences)))
			if got != c.want || real != len(c.current) || leaked != 0 {
				t.Errorf("%.60q: got %s after %d real and %d leaked calls, want %s", c.shadow, got, real, leaked, c.want)
			}
		})
	}
}

func TestACanaryIsJudgedByItsShareOfPostponements(t *testing.T) {
	postpones := func(*host.Invocation) model.Settlement { return model.Settlement{Verdict: model.VerdictPostpone} }
	for name, current := range map[string]func(*host.Invocation) model.Settlement{"shared outage": postpones, "its own outage": commits} {
		c := NewCanary(&fake{digest: "old", handle: current}, &fake{digest: "new", handle: postpones}, 0.3)
		for i := range 500 {
			inv := first(c, "s:"+strconv.Itoa(i))
			if s := c.Run(t.Context(), inv).Settlement; inv.Digest == "new" && (s.Verdict != model.VerdictPostpone || !s.Trial) {
				t.Fatalf("%s: the canary settles %+v", name, s)
			}
		}
		if c.stopped.Load() != (name == "its own outage") || len(c.WentBack(0)) > 0 {
			t.Errorf("%s: stopped %v, %d groups went back", name, c.stopped.Load(), len(c.WentBack(0)))
		}
	}
}

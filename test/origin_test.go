package test

import (
	"testing"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestAnOperatorsCopyNamesThePluginThatSentTheMessage(t *testing.T) {
	t.Parallel()
	d := deskOn(t, openOwnRedis(t), `{queues: [{name: results}, {name: other}], plugin_templates: [{name: "t-*"}]}`)
	b := inclient.Store(d.client)
	must(d.admin.SetPluginValues(d.ctx, api.PluginValuesRequest{Plugin: "t-ada", Config: map[string]*string{"a": new("b")}}))
	must(d.client.Send(d.ctx, "t-ada", parley.Outgoing{}))
	taken := must(b.Receive(d.ctx, "t-ada", model.ReceiveOptions{Max: 1}))[0]
	send := model.Effect{Kind: model.EffectSendTo, Queue: "results", Message: broker.Outgoing{Properties: map[string]string{"own": "1"}}}
	must(b.Settle(d.ctx, "t-ada", taken.Token, model.Settlement{Unit: taken.Unit, Verdict: model.VerdictCommit, Effects: []model.Effect{send}}))
	newest := func(path string) broker.Message {
		all := must(b.Peek(d.ctx, path, 0, 10))
		d.equal("the properties on "+path, all[len(all)-1].Properties[model.PropertyPlugin]+all[len(all)-1].Properties["own"], "t-ada1")
		return all[len(all)-1]
	}
	must(d.admin.EditMessage(d.ctx, api.EditRequest{Path: "results", SequenceNumber: newest("results").SequenceNumber, Body: new([]byte("edited"))}))
	edited := newest("results").SequenceNumber
	must(d.admin.DeadLetterMessage(d.ctx, api.DeadLetterMessageRequest{Path: "results", SequenceNumber: edited}))
	check(must(d.admin.Resubmit(d.ctx, api.ResubmitRequest{Path: "results", To: "other", SequenceNumbers: []int64{edited}}))[0].Err)
	d.equal("the moved body", string(newest("other").Body), "edited")
}

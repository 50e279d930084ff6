package importrule

import (
	"slices"
	"strings"
	"testing"
)

// inRedis is where the packages are that redisbroker is made of.
const inRedis = "broker/redisbroker/internal/"

// redisOrder are those packages in their order: each knows those that stand before it, and of them what it is given here. Names with a slash,
// and broker, are the vocabulary and its pure rules.
var redisOrder = []struct{ name, imports, reason string }{
	{"scripts", "", "scripts are text: who runs them is not their business"},
	{"layout", "", "the names of what is stored depend on nothing"},
	{"record", "broker layout", "the stored form is text: it needs no connection and no directory"},
	{"server", "broker record internal/text/pemfile", "a server is known by how it answers; of what is stored, only where a key is"},
	{"conn", "broker internal/text/english record scripts server", "a call carries scripts and arguments, whatever they are about"},
	{"wake", "conn server", "a hint says that there is something, never what"},
	{"hosts", "broker internal/model/workernote conn record server", "hosts report what no queue depends on"},
	{"backup", "broker conn layout record server hosts", "a namespace is copied key by key, whatever the keys mean"},
	{"deployment", "broker internal/text/english conn layout record server wake", "modules and their versions are what hosts run: no queue is touched by them"},
	{"access", "broker conn record server", "tokens are checked by front ends: no queue depends on them"},
	{"bulkstate", "broker conn record", "the progress of bulk actions is for people: no queue depends on it"},
	{"activitylog", "broker conn record", "the logs and statistics of plugins are for people: no queue depends on them"},
	{"catalog", "broker internal/text/near internal/model/validate layout record server conn", "what is defined is known before any queue is touched"},
	{"trail", "broker record conn catalog", "what happened to messages is for people, and no queue needs it to work"},
	{"timeseries", "broker record server conn hosts catalog", "traffic is sampled from counters that exist anyway, and no queue depends on it"},
	{"publish", "broker internal/model/filter record server conn catalog", "messages are shared out by rules that are known, whoever sent them"},
	{"promote", "broker internal/model/cronspec record server conn catalog publish", "what is due becomes deliverable without anybody who reads"},
	{"effect", "broker record server conn catalog promote", "an effect is checked and written the same way, whoever asks for it"},
	{"receipts", "broker record server conn effect", "a receipt is a list of effects that a database has committed"},
	{"send", "broker internal/model/origin record server conn catalog publish effect", "a send is one effect without a handler"},
	{"dialog", "broker layout record server conn catalog effect send", "a conversation from outside needs effects, and no reader"},
	{"turn", "broker internal/model/workernote record server conn wake catalog promote effect", "a reader settles by effects; views are for people"},
	{"inspect", "broker layout record server conn catalog promote dialog", "a view shows what is stored, and acts on none of it"},
	{"memoryshare", "broker internal/text/english record server conn catalog inspect", "a plugin is bounded by what a view shows of it, whatever put that there"},
	{"deadletter", "broker internal/text/english internal/model/origin record conn catalog publish inspect", "people choose dead letters by what a view shows, and none goes to a topic that nobody would get it from"},
	{"events", "broker record server conn wake catalog inspect", "events tell what queues did; no queue needs them to work"},
	{"audit", "broker broker/internal/invariant layout record server conn catalog inspect", "an audit judges what is stored, not how it came there"},
	{"jobs", "broker internal/model/jobhistory layout record conn catalog wake deadletter", "a retry is a resubmit, and waiters are notified"},
	{"archive", "broker internal/model/sbxml internal/model/dialogarchive record conn catalog", "it decodes rows, and is given its database"},
	{"schedule", "broker internal/text/english internal/text/near record server conn wake catalog promote effect", "a run-time schedule is checked like a send, and changes no definition"},
	{"define", "schedule broker internal/model/filter internal/text/near layout record server conn wake hosts catalog promote dialog inspect deadletter deployment internal/text/english", "a change of definitions looks at queues, empties those that go, and can include a deployment"},
	{"migrate", "broker internal/text/english record server conn hosts catalog", "old data is converted in one place, so that the other packages know one form only"},
	{"transmit", "broker record server conn catalog publish promote dialog define turn", "a transmission is stored like a send, for a target that may have gone; dead letters that go on are received as by anybody, and a topic is asked whether it wants them"},
	{"recovery", "broker internal/model/fence record conn wake hosts catalog receipts transmit", "the fence lifts when receipts are applied and their sends have arrived"},
	{"reclaim", "broker record server conn catalog", "finished jobs make room for any call, so this knows none of the callers"},
	{"maintain", "broker record server conn wake catalog promote define transmit", "housekeeping calls whoever has something due, and only redisbroker calls it"},
}

// redisLayers are the packages inside of redisbroker. One that has no row in redisOrder may import nothing of ours.
func redisLayers() []layer {
	all := []layer{{strings.TrimSuffix(inRedis, "/"), nil, "a new package needs a row in redisOrder, at its place"}}
	for _, p := range redisOrder {
		var imports []string
		for _, name := range strings.Fields(p.imports) {
			if !under(name, "broker") && !under(name, "internal") {
				name = inRedis + name
			}
			imports = append(imports, name)
		}
		all = append(all, layer{inRedis + p.name, imports, p.reason})
	}
	return all
}

// redisPackages are their folders.
func redisPackages() []string {
	var dirs []string
	for _, p := range redisOrder {
		dirs = append(dirs, inRedis+p.name)
	}
	return dirs
}

// TestRedisPackagesKnowThoseBeforeThem: the order of the rows is that of the packages, from below. So nobody can be given what stands above.
func TestRedisPackagesKnowThoseBeforeThem(t *testing.T) {
	var before []string
	for _, p := range redisOrder {
		for _, name := range strings.Fields(p.imports) {
			if !under(name, "broker") && !under(name, "internal") && !slices.Contains(before, name) {
				t.Errorf("%s may import %s, which does not stand before it", p.name, name)
			}
		}
		before = append(before, p.name)
	}
}

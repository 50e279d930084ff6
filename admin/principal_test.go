package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns an Admin with connections of its own, like that of another host.
func connect(t *testing.T, url, namespace string) *Admin {
	c, err := client.Open(t.Context(), client.Options{URL: url, Namespace: namespace})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return New(c)
}

func addDeadLetters(t *testing.T, a *Admin, queue, reason string, n int) {
	t.Helper()
	must(t, a.CreateQueue(t.Context(), queue))
	for range n {
		r, err := a.client.Send(t.Context(), queue, api.Outgoing{Body: []byte("for " + queue)})
		must(t, err)
		_, err = a.DeadLetterMessage(t.Context(), api.DeadLetterMessageRequest{Path: queue, SequenceNumber: r.SequenceNumber, Reason: reason})
		must(t, err)
	}
}

// argument returns a value of type typ whose strings all name the queue. A callback passes its arguments to seen.
func argument(typ reflect.Type, queue string, seen func([]reflect.Value)) reflect.Value {
	v := reflect.New(typ).Elem()
	switch typ.Kind() {
	case reflect.String:
		v.SetString(queue)
	case reflect.Pointer:
		v.Set(reflect.New(typ.Elem()))
	case reflect.Func:
		v.Set(reflect.MakeFunc(typ, func(in []reflect.Value) []reflect.Value {
			seen(in)
			if typ.NumOut() == 1 && typ.Out(0) == reflect.TypeFor[[]string]() { // it chooses names, and may choose any
				return []reflect.Value{reflect.ValueOf([]string{queue})}
			}
			return slices.Repeat([]reflect.Value{reflect.ValueOf(true)}, typ.NumOut())
		}))
	case reflect.Struct:
		for _, name := range []string{"Path", "Name", "Queue", "ID", "Plugin"} {
			if f := v.FieldByName(name); f.Kind() == reflect.String {
				f.SetString(queue)
			}
		}
		switch req := v.Addr().Interface().(type) {
		case *api.ReleaseRequest:
			req.Plugins = []api.ReleasePlugin{{Plugin: queue}}
		case *api.ReleaseRollbackRequest:
			req.Plugins = []string{queue}
		}
	}
	return v
}

// TestEveryUseCaseAuthorizes finds the use cases by reflection, so that a new one cannot forget.
func TestEveryUseCaseAuthorizes(t *testing.T) {
	t.Parallel()
	const secret = "secretqueue"
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	addDeadLetters(t, a, secret, "Bad", 1)
	must(t, a.broker.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: secret, Plugin: secret}}}, time.Hour))
	lists := strings.Fields("QueueNames Queues QueuesAfter Topics TopicsAfter Schedules Hosts Workers Monitor NamespaceIncidents Plugins SearchPlugins ChoosePlugins Events EventCursor History Trace BulkActions")
	// Any other use case counts as a write, so a new one that checks only for reading fails.
	reads := append(strings.Fields(`AllDefinitions Audit BulkAction Databases MemoryUsage ServerMemory DeadLetter DeadLetterGroups DeadLetterState DeadLetters Definition
		Definitions Dialog EachDeadLetter EachEndpoint EndpointPage FailedReloads FindEndpoints HostDifferences Job JobAttempts JobCase JobFailures JobOutput Jobs JobWithSteps MessageFailures Plugin PluginLogs PluginModule PluginTrial PluginUsage PluginVersions QueueWaits Queue ResubmitJobs RetainedMessages
		ArchivedDialogs Transcript Rule Rules ScanDeadLetters Schedule SchedulePage SearchDeadLetters SearchJobs PlanRerun PreviewBulkJobs RecentAttempts SessionState Sessions TestRules Topic`), lists...)
	operations := append(strings.Fields(`CancelJob RetryJob RerunJob SignalJob Resubmit PlanResubmit RunResubmit
		StartBulkAction CancelBulkAction ResumeBulkAction RecordChange SetQueueStatus DeadLetterMessage PauseSchedule RunSchedule`), reads...)
	deploys := strings.Fields("CheckPluginName IsOfTemplate DeployPlugin PromotePlugin RollBackPlugin PlanRelease SwitchRelease RollBackRelease RolloutStatus PluginTrial PluginVersions Plugins SearchPlugins SetPluginValues TryPlugin")
	for method, useCase := range reflect.ValueOf(a).Methods() {
		if name := method.Name; name == "Client" || name == "WithHistory" || name == "EndLogin" || strings.HasPrefix(name, "Authorize") || strings.Contains(name, "Authenticate") {
			continue
		}
		call := func(p api.Principal) (shown string, err error) {
			note := func(values []reflect.Value) {
				for _, v := range values {
					text, _ := json.Marshal(v.Interface())
					shown += string(text)
				}
			}
			args := []reflect.Value{reflect.ValueOf(WithPrincipal(context.Background(), p))}
			for typ := range useCase.Type().Ins() {
				args = append(args, argument(typ, secret, note))
			}
			args = slices.Delete(args, 1, 2)
			invoke := useCase.Call
			if useCase.Type().IsVariadic() {
				invoke = useCase.CallSlice
			}
			results := invoke(args)
			note(results[:len(results)-1])
			err, _ = results[len(results)-1].Interface().(error)
			return shown, err
		}
		if _, err := call(api.Principal{Role: api.RoleSend}); broker.KindOf(err) != broker.ErrorForbidden {
			t.Errorf("%s with the role send: got %v, want Forbidden", method.Name, err)
		}
		if _, err := call(api.Principal{Role: api.RoleRead}); (broker.KindOf(err) != broker.ErrorForbidden) != slices.Contains(reads, method.Name) {
			t.Errorf("%s with the role read: got %v", method.Name, err)
		}
		if _, err := call(api.Principal{Role: api.RoleOperate}); (broker.KindOf(err) != broker.ErrorForbidden) != slices.Contains(operations, method.Name) {
			t.Errorf("%s with the role operate: got %v", method.Name, err)
		}
		for _, plugins := range [][]string{nil, {secret}} {
			if _, err := call(api.Principal{Role: api.RoleDeploy, Plugins: plugins}); (broker.KindOf(err) != broker.ErrorForbidden) != slices.Contains(deploys, method.Name) {
				t.Errorf("%s with the role deploy for %v: got %v", method.Name, plugins, err)
			}
		}
		shown, err := call(api.Principal{Role: api.RoleDeploy, Plugins: []string{"other"}})
		if strings.Contains(shown, secret) || method.Name != "Plugins" && method.Name != "SearchPlugins" && broker.KindOf(err) != broker.ErrorForbidden {
			t.Errorf("%s with the role deploy for another plugin: got %s, %v", method.Name, shown, err)
		}
		shown, err = call(api.Principal{Role: api.RoleManage, Scopes: []string{"other"}})
		if strings.Contains(shown, secret) || !slices.Contains(lists, method.Name) && broker.KindOf(err) != broker.ErrorForbidden {
			t.Errorf("%s with another scope: got %s, %v", method.Name, shown, err)
		}
	}
}

func TestADeployerSeesNothingOfMessagesOrOtherPlugins(t *testing.T) {
	t.Parallel()
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	must(t, a.CreateQueue(t.Context(), "q"))
	monitors := []model.MonitorReport{{Queue: "q", Plugin: "shop", Recess: "secret error"}, {Queue: "r", Plugin: "secrets"}}
	must(t, a.broker.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: monitors}, time.Hour))
	digest, err := a.broker.StoreModule(t.Context(), []byte("module"))
	must(t, err)
	for _, m := range monitors {
		d := model.Deployment{Plugin: m.Plugin}
		d, err = a.broker.ChangeDeployment(t.Context(), d, d.TryShadow(model.DeployedVersion{Digest: digest}))
		must(t, err)
		counts := model.Trial{Compared: 1, Different: 1, Differences: map[string]model.FieldDifference{"effects[0].body.secret": {Count: 1}}}
		_, _, err = a.broker.CountTrial(t.Context(), m.Plugin, d.Trial, model.TrialReport{Trial: counts})
		must(t, err)
	}
	for role, wantsSecrets := range map[api.Role]bool{api.RoleManage: true, api.RoleDeploy: false} {
		ctx := WithPrincipal(t.Context(), api.Principal{Role: role, Plugins: []string{"sh*", "secretz"}})
		plugins, err := a.Plugins(ctx)
		must(t, err)
		shop := plugins[len(plugins)-1]
		trial, err := a.PluginTrial(ctx, "shop")
		must(t, err)
		_, neverDeployed := a.PluginVersions(ctx, "secretz")
		for secret, shown := range map[string]any{
			"secret error": shop.Error, "body.secret": []any{*shop.Trial, trial}, "{secrets ": plugins,
			`"secrets"`: []error{neverDeployed, a.CheckPluginName(ctx, "secretz")},
		} {
			if strings.Contains(fmt.Sprint(shown), secret) != wantsSecrets {
				t.Errorf("the role %s sees %v; want %s in it: %v", role, shown, secret, wantsSecrets)
			}
		}
		if shop.Error == "" || trial.Different != 1 {
			t.Errorf("the role %s sees %+v and %+v", role, shop, trial)
		}
	}
	if _, err := a.BeginLogin(t.Context(), api.Principal{Name: api.UserPrefix + "ada", Role: api.RoleDeploy}, time.Hour); broker.KindOf(err) != broker.ErrorInvalid {
		t.Errorf("a login with the role deploy: got %v", err)
	}
}

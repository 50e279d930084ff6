package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/server/httpapi"
	"parley/internal/server/remote"
	"parley/internal/testkit/tier"
)

// commandRoles states who may call each use case of parley --remote, besides manage. One that is missing is for manage alone.
var commandRoles = map[string]string{
	"send listen read operate deploy": "Namespace Target",
	"send":                            "SendCopies CheckNDJSON SendNDJSON StartJob CancelScheduled BeginDialog SendOnDialog SetTimer",
	"listen":                          "Receive Settle SettleAll Renew RenewWithProgress",
	"listen read operate":             "PeekEach Message DeadLetter EachDeadLetter",
	"send read operate":               "Job WatchJob JobOutput FollowJobOutput",
	"send operate":                    "SignalJob CancelJob EndDialog",
	"read operate": "Queues Queue MemoryUsage DeadLetterState DeadLetterGroups SearchDeadLetters ResubmitJobs BulkActions BulkAction JobFailures Jobs " +
		"ArchivedDialogs Transcript JobCase JobWithSteps SearchJobs PreviewBulkJobs PlanRerun SchedulePage Schedule AllDefinitions Plugin PluginLogs PluginUsage Events Trace Workers " +
		"EachSession SessionState Topics Topic Rules Rule TestRules Endpoint EachEndpoint Dialog RetainedMessages Definition Hosts Monitor NamespaceIncidents Audit Databases",
	"operate":             "Resubmit PlanResubmit RunResubmit StartBulkAction ResumeBulkAction CancelBulkAction RetryJob RerunJob SetQueueStatus DeadLetterMessage PauseSchedule RunSchedule",
	"read operate deploy": "Plugins SearchPlugins PluginVersions PluginTrial",
	"deploy":              "CheckPluginName IsOfTemplate DeployPlugin PromotePlugin RollBackPlugin PlanRelease SwitchRelease RollBackRelease RolloutStatus SetPluginValues TryPlugin",
}

// commandArgument returns a value whose names are all name, and whose numbers are all n. A callback passes its arguments to seen.
func commandArgument(typ reflect.Type, name string, n int64, seen func([]reflect.Value)) reflect.Value {
	v := reflect.New(typ).Elem()
	switch typ.Kind() {
	case reflect.String:
		v.SetString(name)
	case reflect.Int, reflect.Int64:
		v.SetInt(n)
	case reflect.Interface:
		v.Set(reflect.ValueOf(strings.NewReader("")))
	case reflect.Pointer:
		if typ == reflect.TypeFor[*broker.Message]() {
			v.Set(reflect.ValueOf(&broker.Message{Dead: &broker.DeadLetter{Source: name}}))
		}
	case reflect.Func:
		v.Set(reflect.MakeFunc(typ, func(in []reflect.Value) (out []reflect.Value) {
			seen(in)
			for t := range typ.Outs() {
				out = append(out, reflect.Zero(t))
			}
			return out
		}))
	case reflect.Struct:
		for field, value := range v.Fields() {
			isNumber := value.CanInt() && !slices.Contains([]string{"Count", "Wait"}, field.Name) // those would only take long
			if isNumber || slices.Contains([]string{"Path", "Name", "Queue", "ID", "Plugin", "JobRef", "Stored", "Input", "Handle", "From", "To"}, field.Name) {
				value.Set(commandArgument(field.Type, name, n, seen))
			}
		}
		switch req := v.Addr().Interface().(type) {
		case *remote.Project:
			req.Release.Plugins = []api.ReleasePlugin{{Plugin: name}}
		case *api.ReleaseRequest:
			req.Plugins = []api.ReleasePlugin{{Plugin: name}}
		case *api.ReleaseRollbackRequest:
			req.Plugins = []string{name}
		}
	}
	return v
}

// callCommand returns all that the token gets to see.
func (x *rig) callCommand(token, operation, name string, n int64) (shown string, err error) {
	cases, _, err := remote.Open(remote.Options{URL: x.listener.URL(), Token: token})
	must(x.t, err)
	note := func(values []reflect.Value) {
		for _, v := range values {
			text, _ := json.Marshal(v.Interface())
			shown += string(text)
		}
	}
	ctx, cancel := context.WithTimeout(x.t.Context(), time.Minute)
	defer cancel()
	function, arguments := reflect.ValueOf(cases).Elem().FieldByName(operation), []reflect.Value{reflect.ValueOf(ctx)}
	for _, typ := range slices.Collect(function.Type().Ins())[1:] {
		arguments = append(arguments, commandArgument(typ, name, n, note))
	}
	results := function.Call(arguments)
	note(results[:len(results)-1])
	err, _ = results[len(results)-1].Interface().(error)
	return shown, err
}

func TestEveryCommandEnforcesRolesAndScopes(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.deadLetter("shop", "secret", "Bad")
	tokens := map[api.Role]string{}
	for _, role := range api.Roles() {
		tokens[role] = x.newToken(string(role), role)
	}
	foreign := x.newToken("foreign", api.RoleManage, "bank*")
	lists := strings.Fields("Namespace Target Queues BulkActions Plugins SearchPlugins Events Trace Workers Topics Hosts Monitor NamespaceIncidents")
	for _, op := range new(remote.UseCases).Handlers() {
		allowed := []string{"manage"}
		for roles, operations := range commandRoles {
			if slices.Contains(strings.Fields(operations), op.Name) {
				allowed = append(allowed, strings.Fields(roles)...)
			}
		}
		for role, token := range tokens {
			if _, err := x.callCommand(token, op.Name, "absent", 0); errors.Is(err, broker.ErrForbidden) == slices.Contains(allowed, string(role)) {
				t.Errorf("%s with the role %s: got %v", op.Name, role, err)
			}
		}
		if _, err := x.callCommand("parley_guessed", op.Name, "shop", 0); !errors.Is(err, broker.ErrUnauthenticated) {
			t.Errorf("%s without a valid token: got %v", op.Name, err)
		}
		shown, err := x.callCommand(foreign, op.Name, "shop", 0)
		leaks := strings.Contains(shown, "shop") && op.Name != "RunResubmit" // which returns its argument
		if leaks || !slices.Contains(lists, op.Name) && !errors.Is(err, broker.ErrForbidden) {
			t.Errorf("%s with another scope: got %.200s, %v", op.Name, shown, err)
		}
	}
	if _, err := x.callCommand(x.newToken("banc", api.RoleManage, "banc*"), "Queue", "banc", 0); !errors.Is(err, broker.ErrUnknownEntity) || strings.Contains(convert.Error(err).Message, "bank") {
		t.Errorf("a scoped token got %v", err)
	}
}

// The routes of the API check the ranges of their parameters, and these have only the checks of their use cases.
func TestNoNumberMakesACommandPanic(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", "{name: jobs, queues: [{name: shop-jobs, jobs: {}}]}")
	x.deadLetter("shop", "a", "Bad")
	token := x.newToken("reader", api.RoleOperate)
	for _, op := range new(remote.UseCases).Handlers() {
		for _, name := range []string{"shop", "shop-jobs"} {
			for _, n := range []int64{-1, math.MaxInt64} {
				if _, err := x.callCommand(token, op.Name, name, n); err != nil && strings.Contains(err.Error(), "runtime error") {
					t.Errorf("%s of %s with %d: %v", op.Name, name, n, err)
				}
			}
		}
	}
}

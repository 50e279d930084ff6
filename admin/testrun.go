package admin

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/hidden/inadmin"
	"parley/internal/model/caller"
	"parley/internal/plugin/cases"
)

// testRunSlack is what a test run may take beyond the time limit of one attempt, which bounds all steps of a workflow together.
const testRunSlack = 10 * time.Second

func (a local) UseTestLoader(load inadmin.TestLoader) { a.loadForTest = load }

func (a local) TryPlugin(ctx context.Context, req api.TryRequest) (result inadmin.Replayed, err error) {
	if onlyDeploys(ctx) && !req.LiveHTTP {
		err = mayDeploy(ctx, req.Plugin)
	} else if err = principal(ctx).CheckRole(api.PermissionManage); err == nil {
		err = a.mayReadPlugin(ctx, req.Plugin)
	}
	switch m := &req.Message; {
	case err != nil:
		return result, err
	case a.loadForTest == nil:
		return result, broker.ErrInvalid.With("a test run needs a host, which has the plugin's grants and secrets").WithHint(": add --remote with the URL of its API")
	case m.TTL != 0 || m.Delay != 0 || m.Debounce != 0 || !m.At.IsZero():
		return result, broker.ErrInvalid.With("a test run begins at once, so its message takes no delay and no time to live")
	}
	err = a.loadForTest(ctx, req.Plugin, req.Version, func(version *inadmin.TestVersion) (err error) {
		result, err = a.try(ctx, &req, version)
		return err
	})
	if errors.Is(err, broker.ErrQuota) {
		err = caller.OwnLimit{Err: err}
	}
	return result, err
}

func (a *Admin) try(ctx context.Context, req *api.TryRequest, version *inadmin.TestVersion) (inadmin.Replayed, error) {
	q, err := a.broker.Queue(ctx, broker.ParsePath(version.Queue).Entity)
	if err != nil {
		return inadmin.Replayed{}, err
	}
	now, err := a.broker.Activity().Now(ctx)
	if err != nil {
		return inadmin.Replayed{}, err
	}
	limit := version.Info().Limits.Time + testRunSlack
	ctx, cancel := context.WithTimeoutCause(ctx, limit, broker.ErrInvalid.With("the test run took longer than %v; give it a smaller input", limit))
	defer cancel()
	var stopped *api.StoppedCall
	var calls []api.SentCall
	want, err := cases.Try(ctx, version.Plugin, &q.QueueSettings, now, &req.Message, req.State, func(ctx context.Context, inv *host.Invocation) (host.Result, error) {
		inv.Namespace, inv.SQL = a.broker.Namespace(), sqlStop{&stopped, "the test run stopped at its first SQL statement, since it has no database"}
		if !req.LiveHTTP {
			inv.HTTP = stopAtFirstCall(&stopped, version.Secrets.Redact, "the test run stopped at the call %s %s; one with live HTTP sends it")
		}
		ran := version.Run(ctx, inv)
		if !req.LiveHTTP {
			ran.Calls = nil
		}
		for _, c := range ran.Calls {
			calls = append(calls, api.SentCall{Method: c.Method, Host: version.Secrets.Redact(c.Host, false), Status: c.Status, Error: c.ErrorType})
		}
		version.Count(&ran)
		return ran, nil
	})
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return inadmin.Replayed{}, err
	}
	redactAll(reflect.ValueOf(&want), version.Secrets)
	replay, err := newReplay(&want, version.Digest())
	want.SetResult([]byte(want.Result))
	replay.Status, replay.Result, replay.ResultBase64, replay.WaitsFor = want.Status, want.Result, want.ResultBase64, want.WaitsFor
	replay.StoppedCall, replay.Calls = stopped, calls
	return inadmin.Replayed{Replay: replay, Case: want}, err
}

// redactAll removes the secrets from each string and byte slice that v leads to.
func redactAll(v reflect.Value, secrets *guest.Secrets) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		redactAll(v.Elem(), secrets)
	case !v.CanSet():
	case kind == reflect.String:
		v.SetString(secrets.Redact(v.String(), false))
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0:
		v.SetBytes([]byte(secrets.Redact(string(v.Bytes()), false)))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			redactAll(field, secrets)
		}
	case kind == reflect.Slice || kind == reflect.Map:
		entries := map[string]reflect.Value{} // of a map, whose keys are strings and may be secrets too
		for key, element := range v.Seq2() {
			if kind == reflect.Slice {
				redactAll(element, secrets)
				continue
			}
			own := reflect.New(element.Type()).Elem()
			own.Set(element)
			redactAll(own, secrets)
			entries[secrets.Redact(key.String(), false)] = own
		}
		if len(entries) > 0 {
			v.Clear()
		}
		for key, element := range entries {
			v.SetMapIndex(reflect.ValueOf(key).Convert(v.Type().Key()), element)
		}
	}
}

package authorized

import (
	"reflect"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model/caller"
)

// The layer has no broker here, so a use case that acts before its check panics. Package admin tests its own.
func TestEveryUseCaseChecksItsCallerFirst(t *testing.T) {
	ctx := caller.WithPrincipal(t.Context(), api.Principal{Role: api.RoleDeploy})
	for method, useCase := range reflect.ValueOf(&Layer{Admin: new(admin.Admin)}).Methods() {
		if _, isOfAdmin := reflect.TypeFor[*admin.Admin]().MethodByName(method.Name); isOfAdmin {
			continue
		}
		arguments := []reflect.Value{reflect.ValueOf(ctx)}
		for i := 1; i < useCase.Type().NumIn(); i++ {
			argument := reflect.Zero(useCase.Type().In(i))
			if argument.Kind() == reflect.Slice {
				argument = reflect.MakeSlice(argument.Type(), 1, 1)
			}
			arguments = append(arguments, argument)
		}
		call := useCase.Call
		if useCase.Type().IsVariadic() {
			call = useCase.CallSlice
		}
		results := call(arguments)
		last := results[len(results)-1]
		if last.Kind() == reflect.Slice {
			last = last.Index(0)
		}
		if err, _ := last.Interface().(error); broker.KindOf(err) != broker.ErrorForbidden {
			t.Errorf("%s: got %v, want Forbidden", method.Name, err)
		}
	}
}

package model

import (
	"reflect"
	"testing"
	"time"

	"parley/broker"
)

// TestEverySettingHasItsWord: a setting without one could be altered, and no plan would say so, nor apply do it.
func TestEverySettingHasItsWord(t *testing.T) {
	for _, d := range []broker.Definition{
		broker.MessageType{Name: "m"}, broker.QueueSettings{Name: "q"}, broker.Service{Name: "s"}, broker.PriorityRule{Name: "p"}, broker.Schedule{Name: "s"}, broker.Contract{Name: "c"},
	} {
		changed := reflect.New(reflect.TypeOf(d)).Elem()
		changed.Set(reflect.ValueOf(d))
		each(changed, func(field string, v reflect.Value) {
			if field == "Name" {
				return
			}
			was := reflect.New(v.Type()).Elem()
			was.Set(v)
			another(t, v)
			if broker.Altered(d, changed.Interface().(broker.Definition)) == "" {
				t.Errorf("%T: %s has no word", d, field)
			}
			v.Set(was)
		})
	}
}

func each(v reflect.Value, f func(field string, v reflect.Value)) {
	for i := range v.NumField() {
		if v.Field(i).Kind() == reflect.Struct {
			each(v.Field(i), f)
			continue
		}
		f(v.Type().Field(i).Name, v.Field(i))
	}
}

// another gives v a value that it has not.
func another(t *testing.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Int, reflect.Int64:
		v.SetInt(v.Int() + 7)
	case reflect.Float64:
		v.SetFloat(v.Float() + 0.5)
	case reflect.String:
		v.SetString("other")
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2)) // two empty ones are something too
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]broker.Direction{"t": broker.ByAny}))
	default:
		t.Fatalf("a setting of kind %v", v.Kind())
	}
}

// TestAPlanSpeaksAsTheFileDoes.
func TestAPlanSpeaksAsTheFileDoes(t *testing.T) {
	old := broker.DefaultQueue("q", false)
	now := broker.DefaultQueue("q", true)
	now.DefaultTTL, now.MaxMessageSize, now.LockDuration = 90*time.Minute, 1<<20, 2*time.Minute
	want := "poison_message_handling.status off → on, retry.initial 1s → 0s, retry.max 1m → 0s, lock_duration 1m → 2m, " +
		"max_message_size 256KiB → 1MiB, default_message_time_to_live 0s → 1h30m"
	if got := broker.Altered(old, now); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := broker.Altered(broker.Schedule{Name: "s", Cron: "a"}, broker.Schedule{Name: "s", Cron: "a", Zone: "UTC"}); got != "time_zone none → UTC" {
		t.Errorf("got %s", got)
	}
}

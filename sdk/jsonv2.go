//go:build goexperiment.jsonv2 && !parley_without_json

package sdk

import (
	"encoding/json/v2"
	"reflect"
)

// encoding/json also calls this method, unless GOEXPERIMENT turns jsonv2 off.
func init() { unmarshalers = append(unmarshalers, reflect.TypeFor[json.UnmarshalerFrom]()) }

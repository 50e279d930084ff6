package admin

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/cases"
)

func TestATestRunRedactsKeysToo(t *testing.T) {
	const secret = "hunter22hunter22"
	want := cases.Want{State: cases.State{"of " + secret: secret, "plain": "kept"}}
	redactAll(reflect.ValueOf(&want), guest.NewSecrets(map[string]string{"KEY": secret}))
	if text := fmt.Sprint(want.State); strings.Contains(text, secret) || len(want.State) != 2 || want.State["plain"] != "kept" {
		t.Errorf("got %s", text)
	}
}

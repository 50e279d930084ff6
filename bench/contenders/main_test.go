package contenders

import "testing"

func TestMain(m *testing.M) {
	ExitIfHost()
	m.Run()
}

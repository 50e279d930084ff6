package server

import (
	"testing"

	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

package workernote

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
)

// NewHostName returns HOSTNAME-RANDOM:PID, with another random part at each call.
func NewHostName() string {
	machine, err := os.Hostname()
	if err != nil {
		machine = "host"
	}
	return fmt.Sprintf("%s-%s:%d", machine, RandomSuffix(), os.Getpid())
}

// RandomSuffix returns 40 random bits as letters and digits.
func RandomSuffix() string { return strings.ToLower(rand.Text()[:8]) }

// ThisProcess is the Process of handlers that run in the calling program.
var ThisProcess = rand.Text()

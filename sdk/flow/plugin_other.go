//go:build !wasip1

package flow

import (
	"errors"

	"parley/sdk/abi"
)

var errNoHost = errors.New("a workflow needs a host for its journal; test it with parley plugin test")

// Next implements Host.
func (pluginHost) Next() (abi.Instruction, error) { return abi.Instruction{}, errNoHost }

// Do implements Host.
func (pluginHost) Do(abi.Command) (uint32, error) { return 0, errNoHost }

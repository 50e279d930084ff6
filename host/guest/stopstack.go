package guest

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/sdk/abi"
)

// stopReasons are those of a guest that the host stopped, or that trapped, at a limit. It had no chance to say where it was.
var stopReasons = []string{model.ReasonDeadlineExceeded, model.ReasonFuelExhausted, model.ReasonMemoryLimit}

// What a stopped guest may use to tell its stack.
const (
	stackTime   = time.Second
	stackMemory = 8 << 20
)

// addStopStack says where a guest was when it reached a limit. err is that of its call. It must follow everything that reads the attempt's
// output and usage, since it runs the guest again.
func (in *instance) addStopStack(ctx context.Context, res *host.Result, err error) {
	s := &res.Settlement
	if err == nil || !slices.Contains(stopReasons, s.FailReason) {
		return
	}
	frames, isScript := in.scriptFrames(ctx)
	if !isScript {
		frames = wasmFrames(err)
	}
	if frames != "" {
		res.Trap = boundedTrap(s.FailText + "\n" + frames)
	} else if isScript { // the frames of its engine would tell its author nothing
		res.Trap = ""
	}
}

// wasmFrames returns the stack in an error of wazero, without the host's checkpoint.
func wasmFrames(err error) string {
	_, stack, _ := strings.Cut(err.Error(), "\nwasm stack trace:\n")
	stack, _, _ = strings.Cut(stack, "\n\n") // Go's own stack may follow
	frames := slices.DeleteFunc(strings.Split(stack, "\n"), func(frame string) bool { return strings.HasPrefix(frame, "\t__rt.") })
	return strings.Join(frames, "\n")
}

// scriptFrames asks an interpreter for the stack of its script. It was stopped in the middle of its work, so it may fail to answer.
func (in *instance) scriptFrames(ctx context.Context) (frames string, isScript bool) {
	tell := in.module.ExportedFunction(abi.Stack)
	if tell == nil || len(tell.Definition().ParamTypes())+len(tell.Definition().ResultTypes()) > 0 {
		return "", false
	}
	in.starting, in.failText = true, "" // it has no unit any more, and so no effects
	in.memory.limit, in.memory.awaitRoom = in.memory.limit+stackMemory, nil
	in.calls = callStack(tell)
	in.begin(ctx, 0, mono()+int64(stackTime))
	defer in.end()
	if tell.CallWithStack(&in.call, nil) != nil {
		return "", true
	}
	return in.failText, true
}

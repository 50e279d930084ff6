package build

import "strings"

// timelineFile is in an SDK that uses timelinePatches.
const timelineFile = "timeline_wasip1.go"

// timelinePatches let package parley/sdk/flow give a workflow the same time and random numbers in every replay.
var timelinePatches = []patch{
	{"time/time.go", []method{{"", "Now"}}, nowWrapper},
	{"math/rand/v2/rand.go", []method{{"runtimeSource", "Uint64"}}, strings.Replace(randomWrapper, "*runtimeSource", "runtimeSource", 1)},
	{"math/rand/rand.go", []method{{"runtimeSource", "Uint64"}, {"runtimeSource", "Int63"}}, randomWrapper + int63Wrapper},
}

const nowWrapper = `package time

var parleyClock func() (int64, bool)

func (*Location) SetParleyClock(clock func() (int64, bool)) { parleyClock = clock }

func Now() Time {
	if parleyClock != nil {
		if milliseconds, replays := parleyClock(); replays {
			return UnixMilli(milliseconds)
		}
	}
	return originalNow()
}
`

const randomWrapper = `package rand

var parleyRandom func() (uint64, bool)

func (*Rand) SetParleyRandom(random func() (uint64, bool)) { parleyRandom = random }

func (source *runtimeSource) Uint64() uint64 {
	if parleyRandom != nil {
		if number, replays := parleyRandom(); replays {
			return number
		}
	}
	return source.originalUint64()
}
`

const int63Wrapper = `
func (source *runtimeSource) Int63() int64 { return int64(source.Uint64() &^ (1 << 63)) }
`

package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// outside is what package deploy and Redis have of one plugin. It changes only by the actions that the lifecycle returns.
type outside struct {
	name       string
	deployment Deployed // without a stable version: deleted, or never deployed
	messages   int
	units      int64
	busyUntil  time.Time

	loadEnds                       time.Time // zero: no load
	hasStable, hasTrial, isActive  bool
	isReported, isPaused, isLoaded bool
	retryAt                        []time.Time
}

type simulation struct {
	*fakeHost
	t      *testing.T
	random *rand.Rand
	all    map[string]*outside
	order  []string
	isCalm bool // no outages, and only short loads and attempts
}

// causes says how each digest fails.
var causes = map[string]Cause{"invalid": Invalid, "crashes": StartFailed, "huge": CompileLimit, "lost": Missing}

var digests = []string{"a", "b", "c", "a", "b", "c", "invalid", "crashes", "huge", "lost"}

func (s *simulation) require(isTrue bool, o *outside, what string) {
	s.t.Helper()
	if !isTrue {
		s.t.Fatalf("%s: %s\n%+v\n%+v", o.name, what, *o, *s.plugin(o.name))
	}
}

func (s *simulation) duration() time.Duration {
	if !s.isCalm && s.random.IntN(10) == 0 {
		return 25 * time.Second
	}
	return time.Duration(s.random.IntN(400)) * time.Millisecond
}

func (s *simulation) perform(name string, a Action) {
	o, p := s.all[name], s.plugin(name)
	switch a {
	case BeginLoad:
		s.require(o.loadEnds.IsZero(), o, "a load was dropped without being cancelled")
		o.loadEnds = s.now.Add(s.duration())
	case CancelLoad:
		s.require(!o.loadEnds.IsZero(), o, "there is no load to cancel")
		o.loadEnds = time.Time{}
	case Install, StartTrial:
		s.require(o.isLoaded && !o.hasTrial && (o.hasStable || a == Install), o, "it has no version to take, or no place for it")
		o.isLoaded, o.hasStable, o.hasTrial = false, true, a == StartTrial
	case EndTrial:
		s.require(o.hasTrial, o, "there is no trial to end")
		o.hasTrial = false
	case Activate:
		s.require(o.hasStable && !o.isPaused, o, "it receives without a version, or while it leaves")
		o.isActive = true
	case Pause:
		o.isActive, o.isPaused = false, true
	case ReportFailure:
		o.isReported = true
	case ScheduleRetry:
		o.retryAt = append(o.retryAt, p.status.RetryAt)
	case Unload:
		s.require(name[0] == 't' && !o.isActive && o.loadEnds.IsZero() && !s.now.Before(o.busyUntil), o, "it was unloaded while in use")
		o.hasStable, o.hasTrial, o.isPaused = false, false, false
	}
}

// follow tells a plugin its deployment, as package deploy does.
func (s *simulation) follow(o *outside) {
	if o.deployment.Stable.Digest == "" && !s.plugin(o.name).IsPermanent {
		s.step(o.name, Dismissed{})
	} else {
		s.step(o.name, o.deployment)
	}
}

func (s *simulation) disturb(o *outside) {
	d, digest := &o.deployment, digests[s.random.IntN(len(digests))]
	switch s.random.IntN(12) {
	case 0, 1:
		*d = Deployed{Stable: Version{Digest: digest}, Bytes: []int{5, 5, 20, 45, 300}[s.random.IntN(5)], IsStored: true}
	case 2:
		if d.IsStored && digest != d.Stable.Digest {
			d.Trial, d.Share = Version{Digest: digest, Trial: s.random.Int64()}, float64(s.random.IntN(2))/2
		}
	case 3:
		*d = Deployed{}
	case 4:
		d.Stable.Trust++
	case 5:
		s.step(o.name, Dismissed{})
	case 6:
		s.room = []int{-10, 30, 100, 1000}[s.random.IntN(4)]
	default:
		o.messages += 1 + s.random.IntN(20)
		return
	}
	if d.IsStored {
		s.step(o.name, Wanted{})
	}
	s.follow(o)
}

func (s *simulation) finishLoad(o *outside) {
	load := s.plugin(o.name).load
	result := Loaded{Cause: causes[load.Digest], Reason: load.Digest}
	if !s.isCalm && s.random.IntN(8) == 0 {
		result.Cause, result.Reason = Unavailable, "outage"
	} else if result.Cause == "" {
		result.Started = load.Digest
	} else if load.Role == First && s.random.IntN(2) == 0 {
		result.Started = "earlier"
	}
	o.loadEnds, o.isLoaded = time.Time{}, result.Started != ""
	s.step(o.name, result)
	s.require(!o.isLoaded, o, "a version that has started was dropped")
}

func (s *simulation) tick() {
	s.now = s.now.Add(250 * time.Millisecond)
	for _, name := range s.order {
		o, p := s.all[name], s.plugin(name)
		if p.status.State == Idle && (p.IsPermanent || o.messages > 0 && o.deployment.IsStored) {
			s.step(name, Wanted{HasWork: true})
			s.follow(o)
		}
		timers := len(o.retryAt)
		o.retryAt = slices.DeleteFunc(o.retryAt, func(at time.Time) bool { return !s.now.Before(at) })
		if len(o.retryAt) < timers {
			s.follow(o)
		}
		if !o.loadEnds.IsZero() && !s.now.Before(o.loadEnds) {
			s.finishLoad(o)
		} else if s.random.IntN(3) == 0 {
			s.step(name, Compiled{})
		}
		if o.isActive && o.messages > 0 && !s.now.Before(o.busyUntil) {
			o.messages, o.units, o.busyUntil = o.messages-1, o.units+1, s.now.Add(s.duration())
		}
		isRunning := s.now.Before(o.busyUntil)
		s.step(name, Observed{IsRunning: isRunning, HasBacklog: o.isActive && o.messages > 0, IsDrained: !o.isActive && !isRunning, Units: o.units})
		if p.status.State == Idle {
			o.units = 0
		}
	}
	s.serveQueue()
}

// checkSettled follows a long time without any disturbance.
func (s *simulation) checkSettled(o *outside) {
	p, d := s.plugin(o.name), o.deployment
	_, isBroken := causes[d.Stable.Digest]
	switch {
	case d.IsStored && !isBroken:
		s.require(o.messages == 0, o, "its work was not done")
	case d.IsStored && o.messages > 0:
		s.require(o.isReported, o, "it neither runs nor is reported")
	}
	if !p.IsPermanent && (o.messages == 0 || !d.IsStored) {
		s.require(p.status.State == Idle && !o.hasStable && !o.hasTrial && o.loadEnds.IsZero(), o, "it has no work, and is still loaded")
	}
	if p.IsPermanent && d.IsStored {
		_, isTrialBroken := causes[d.Trial.Digest]
		s.require(p.status.Running == d.Stable.Digest || isBroken && p.status.Rejected == d.Stable.Digest, o, "it has not followed its deployment")
		s.require(isBroken || isTrialBroken || p.status.OnTrial == d.Trial.Digest && o.hasTrial == (d.Trial.Digest != ""), o, "it has not followed its trial")
	}
}

func TestAnyOrderOfEventsSettles(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &simulation{fakeHost: newFakeHost(100), t: t, random: rand.New(rand.NewPCG(seed, 0)), all: map[string]*outside{}}
			s.order, s.onAction = []string{"file1", "file2", "t1", "t2", "t3", "t4", "t5", "t6"}, s.perform
			for _, name := range s.order {
				s.all[name] = &outside{name: name}
			}
			for range 400 {
				s.disturb(s.all[s.order[s.random.IntN(len(s.order))]])
				for range s.random.IntN(3) {
					s.tick()
				}
			}
			s.isCalm = true
			for _, o := range s.all {
				o.isReported = o.isReported && s.plugin(o.name).IsPermanent // the others are loaded again, and reported again
			}
			for range 15 * 60 * 4 {
				s.tick()
			}
			for _, name := range s.order {
				s.checkSettled(s.all[name])
			}
			for transition := range s.seen {
				if !slices.Contains(transitions, transition) {
					t.Errorf("no script has the transition %s", transition)
				}
			}
		})
	}
}

// Small plugins that always have work must not keep a large one out for ever.
func TestALargeLoadIsNotStarved(t *testing.T) {
	s := &simulation{fakeHost: newFakeHost(100), t: t, random: rand.New(rand.NewPCG(1, 0)), all: map[string]*outside{}, isCalm: true}
	s.onAction = s.perform
	add := func(name string, bytes, messages int) {
		s.order = append(s.order, name)
		s.all[name] = &outside{name: name, messages: messages, deployment: Deployed{Stable: Version{Digest: "a"}, Bytes: bytes, IsStored: true}}
	}
	for i := range 30 {
		add(fmt.Sprint("t", i), 10, 1e6)
	}
	for i := range 2 * 60 * 4 {
		if i == 100 {
			add("t-large", 50, 1)
		}
		s.tick()
	}
	s.require(s.all["t-large"].messages == 0, s.all["t-large"], "it never ran")
}

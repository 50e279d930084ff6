package cli

import (
	"cmp"
	"time"

	"parley/broker"
)

// lease returns the lease of the host. A value outside the advised range is no error, because release 0b9ef68 accepted any.
func (s *server) lease() time.Duration {
	lease := cmp.Or(time.Duration(stated(s.file.Host.Lease)), broker.DefaultLease)
	switch {
	case lease < broker.MinLease:
		s.log.Warn("host.lease is too short to survive a normal pause; using "+broker.MinLease.String(), "lease", lease.String())
	case lease > broker.MaxLease:
		s.log.Warn("host.lease is long: if this host crashes, its messages stay locked until the lease ends", "lease", lease.String())
	}
	return max(lease, broker.MinLease)
}

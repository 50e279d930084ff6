package rollout

import "parley/host"

// versions are the current version and the one on trial. The alias keeps the embedded field private.
type versions = host.Wrapper

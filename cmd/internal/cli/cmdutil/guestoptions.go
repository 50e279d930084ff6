package cmdutil

import (
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
)

// GuestOptions returns the grants, limits, config and variables that a host would give a module as plugin i of f, with its secrets.
func GuestOptions(f *config.File, i int, secrets map[string]string, module []byte) (guest.Options, error) {
	m, err := manifest.Of(module)
	if err != nil {
		return guest.Options{}, err
	}
	p, _, err := m.Grant(f, i)
	if err != nil {
		return guest.Options{}, err
	}
	options := deploy.GuestOptions(&p)
	options.Secrets, options.CacheDir = guest.NewSecrets(secrets), deploy.CacheDir("")
	return options, nil
}

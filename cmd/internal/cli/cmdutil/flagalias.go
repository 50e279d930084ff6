package cmdutil

import "github.com/spf13/pflag"

// AliasFlag accepts a second, unlisted name for a flag.
func AliasFlag(flags *pflag.FlagSet, alias, name string) {
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == alias {
			given = name
		}
		return pflag.NormalizedName(given)
	})
}

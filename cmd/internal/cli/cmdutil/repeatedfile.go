package cmdutil

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// fileValue remembers the files that a later -f has replaced.
type fileValue struct {
	pflag.Value
	dropped []string
}

func (v *fileValue) Set(path string) error {
	if earlier := v.String(); earlier != "" && earlier != path {
		v.dropped = append(v.dropped, earlier)
	}
	return v.Value.Set(path)
}

// TrackFiles prepares cmd and all commands below it for DroppedFiles.
func TrackFiles(cmd *cobra.Command) {
	if flag := cmd.Flags().Lookup("file"); flag != nil {
		flag.Value = &fileValue{Value: flag.Value}
	}
	for _, sub := range cmd.Commands() {
		TrackFiles(sub)
	}
}

// DroppedFiles returns a warning for each -f but the last. Other tools would merge those files.
func DroppedFiles(cmd *cobra.Command) (warnings []string) {
	flag := cmd.Flags().Lookup("file")
	if flag == nil {
		return nil
	}
	if v, isTracked := flag.Value.(*fileValue); isTracked {
		for _, path := range v.dropped {
			warnings = append(warnings, fmt.Sprintf("%s is ignored, because only the last file (%s) is read; run the command for each, or see parley docs environments", path, v))
		}
	}
	return warnings
}

package messagecmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
)

// jobReport is what settle says about a job: its result or its progress.
type jobReport struct {
	resultText, resultFile, progress string

	result []byte // nil: none
}

func (j *jobReport) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&j.resultText, "result", "", "with complete, the job's result")
	f.StringVar(&j.resultFile, "result-file", "", `with complete, a file with the job's result; "-" is standard input`)
	f.StringVar(&j.progress, "progress", "", "with renew, the job's progress, at most 1 KiB")
}

// read checks the flags against the verb, and reads the result.
func (j *jobReport) read(cmd *cobra.Command, verb string) (err error) {
	switch text, file := cmd.Flags().Changed("result"), cmd.Flags().Changed("result-file"); {
	case cmd.Flags().Changed("progress") && verb != settleRenew:
		return cmdutil.Usagef("--progress is only valid with renew")
	case (text || file) && verb != string(api.ActionComplete):
		return cmdutil.Usagef("--result and --result-file are only valid with complete")
	case text && file:
		return cmdutil.Usagef("both --result and --result-file are given: give one")
	case text:
		j.result = []byte(j.resultText)
	case file:
		j.result, err = cmdutil.ReadInput(cmd, "result", j.resultFile)
	}
	return err
}

func (j *jobReport) renew(cmd *cobra.Command, c *cmdutil.Link, path, token string) (api.Settled, error) {
	if cmd.Flags().Changed("progress") {
		return c.Admin.RenewWithProgress(cmd.Context(), path, token, []byte(j.progress))
	}
	return c.Admin.Renew(cmd.Context(), path, token)
}

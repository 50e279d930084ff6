package cmdutil

import (
	"slices"

	"github.com/spf13/cobra"

	"parley/broker"
)

// MessageIDFlag adds --id to a command that names messages by sequence number, and returns the command.
func MessageIDFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringArray("id", nil, "fail unless the sequence number still belongs to the message with this id; give one for each number")
	Selects(cmd, "id")
	return cmd
}

// ExpectMessageIDs has the command's calls check the values of --id against seqs.
func ExpectMessageIDs(cmd *cobra.Command, seqs ...int64) error {
	if !cmd.Flags().Changed("id") {
		return nil
	}
	ids, err := cmd.Flags().GetStringArray("id")
	if err != nil {
		return err
	}
	if len(ids) == 0 || len(ids) != len(seqs) || slices.Contains(ids, "") {
		return Usagef("give one non-empty --id for each sequence number, in the same order")
	}
	byNumber := map[int64]string{}
	for i, seq := range seqs {
		byNumber[seq] = ids[i]
	}
	cmd.SetContext(broker.WithMessageIDs(cmd.Context(), byNumber))
	return nil
}

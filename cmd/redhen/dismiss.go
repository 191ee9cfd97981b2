package main

import (
	"github.com/spf13/cobra"

	"redhen/appliance/feature/maintenance"
)

// dismissCommand returns the command "redhen dismiss".
func (a *app) dismissCommand() *cobra.Command {
	return &cobra.Command{
		Use: "dismiss NAME", Short: "Dismiss the warning about changes that were waiting on a lost box", Args: cobra.ExactArgs(1),
		Long: "Dismiss the warning about changes that were not backed up when their box went offline or was\n" +
			"removed. NAME is a username or the name of a space, and the command covers all spaces of that owner.\n" +
			"Nothing is deleted. If the box returns, its changes are still backed up.",
		RunE: func(cmd *cobra.Command, args []string) error {
			err := maintenance.DismissStrandedWrites.Run(cmd.Context(), a.apiClient(), maintenance.StrandedWritesRequest{Space: args[0]})
			return a.printSuccessIfOK(err, "Dismissed the warning in all houses.")
		},
	}
}

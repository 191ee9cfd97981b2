package main

import (
	"github.com/spf13/cobra"

	"redhen/appliance/feature/maintenance"
)

// dismissCommand returns the command "redhen circle dismiss".
func (a *app) dismissCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dismiss NAME", Short: "Dismiss the warning about changes that were waiting on a lost box", Args: cobra.ExactArgs(1),
		Long: "Dismiss the warning about changes that had no copy in another house when their box went offline\n" +
			"or was removed. NAME is a username or the name of a space, and the command covers all spaces of\n" +
			"that owner. Nothing is deleted. If the box returns, its changes are still copied.",
		RunE: func(cmd *cobra.Command, args []string) error {
			err := maintenance.DismissStrandedWrites.Run(cmd.Context(), a.apiClient(), maintenance.StrandedWritesRequest{Space: args[0]})
			return a.printSuccessIfOK(err, "Dismissed the warning in all houses.")
		},
	}
	return a.withOwnLogin(cmd, nil)
}

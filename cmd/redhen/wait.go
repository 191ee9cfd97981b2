package main

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) waitCommand() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "wait", Short: "Wait until this box is up to date with its circle", Args: cobra.NoArgs,
		Long: "Wait until this box has every change that the circle committed before the call, with the contents\n" +
			"of the files that it stores. Also wait for its own changes, for new copies of its spaces and for\n" +
			"a move to a new format level. After the timeout, say what is missing and exit with code 1.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if timeout <= 0 || timeout > boxapi.MaxWaitTimeout {
				return &usageError{errors.New("--timeout must be more than 0s and at most 24h")}
			}
			err := boxapi.Wait.Run(cmd.Context(), a.apiClient(), boxapi.WaitRequest{TimeoutSeconds: timeout.Seconds()})
			return a.printSuccessIfOK(err, "This box is up to date.")
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", boxapi.DefaultWaitTimeout, "how long to wait, at most 24h")
	return cmd
}

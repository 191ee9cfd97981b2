package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) renameCommand() *cobra.Command {
	var to boxapi.RenameRequest
	cmd := &cobra.Command{
		Use: "rename", Short: "Rename this box or its house", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var messages []string
			if to.HouseName != "" {
				messages = append(messages, fmt.Sprintf("Renamed the house to %s.", to.HouseName))
			}
			if to.BoxName != "" {
				messages = append(messages, fmt.Sprintf("Renamed the box to %s. Its local address changes to match.", to.BoxName))
			}
			if messages == nil {
				return &usageError{fmt.Errorf("--house NAME or --box NAME is required")}
			}
			err := boxapi.Rename.Run(cmd.Context(), a.apiClient(), to)
			return a.printSuccessIfOK(err, "%s", strings.Join(messages, " "))
		},
	}
	cmd.Flags().StringVar(&to.HouseName, "house", "", "new name of this box's house")
	cmd.Flags().StringVar(&to.BoxName, "box", "", "new name of this box")
	return cmd
}

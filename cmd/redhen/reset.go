package main

import (
	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
)

// resetCommand returns the command "redhen reset" (alias "anew"), which makes a damaged box move
// its data aside and start as a new box.
func (a *app) resetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reset", Aliases: []string{"anew"}, Short: "Archive the data of a box that cannot start, and start it as a new box", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := boxapi.ResetBox.Run(cmd.Context(), a.apiClient(), api.None{}); err != nil {
				return err
			}
			tr := i18n.English()
			return a.printSuccess("%s %s", tr.Translate("degraded.command.done", "dir", a.stateDir), tr.Translate("degraded.anew.then"))
		},
	}
}

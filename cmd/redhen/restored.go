package main

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/restore"
	"redhen/provision/statedir"
)

func (a *app) restoredCommand() *cobra.Command {
	return &cobra.Command{
		Use: "restored", Short: "Say that this box was restored from an old copy, so that sync apps delete nothing", Args: cobra.NoArgs,
		Long: "Say that this box was restored from an old copy. Desktop sync apps then upload the files that are missing here, instead of deleting them.\n" +
			"It works while the box is stopped, which is the safest moment: no app can sync first.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := a.box().Restored(cmd.Context())
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.CodeNoBox {
				if _, missing := os.Stat(filepath.Join(a.state, statedir.Key)); missing == nil {
					err = restore.MarkStopped(a.state)
				}
			}
			return a.doneUnless(err, i18n.English().Say("restored.done"))
		},
	}
}

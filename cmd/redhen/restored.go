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

// markRestoredCommand returns "redhen restored", which marks the box as restored from an old backup
// so that sync clients do not delete missing files.
func (a *app) markRestoredCommand() *cobra.Command {
	return &cobra.Command{
		Use: "restored", Short: "Say that this box was restored from an old copy, so that sync apps delete nothing", Args: cobra.NoArgs,
		Long: "Say that this box was restored from an old copy. Desktop sync apps then upload the files that are missing here, instead of deleting them.\n" +
			"It works while the box is stopped, which is the safest moment: no app can sync first.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := a.apiClient().MarkRestoredFromBackup(cmd.Context())
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.CodeBoxNotRunning {
				if _, statErr := os.Stat(filepath.Join(a.stateDir, statedir.KeyFile)); statErr == nil {
					err = restore.MarkRestoredOffline(a.stateDir)
				}
			}
			return a.printSuccessIfOK(err, i18n.English().Translate("restored.done"))
		},
	}
}

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/fetchui"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/sleep"
)

func (a *app) backupRecoverCommand() *cobra.Command {
	var onlyLists, dismisses bool
	cmd := &cobra.Command{
		Use: "recover LOGIN", Short: "Bring back a person's files that were lost with a box and that a backup has", Args: cobra.ExactArgs(1),
		Long: "Bring back the changes and spaces of one owner that were lost with a box and that a backup has. The\n" +
			"files return to their places, and nothing newer is replaced. The backup is kept until this is done or\n" +
			"given up. The command exits with 1 if some files could not be brought back.",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, user := cmd.Context(), api.UserRequest{As: account.NormalizeLoginName(args[0])}
			if dismisses {
				return a.dismissRecovery(ctx, user)
			}
			r, err := backupapi.GetBackupRecovery.Call(ctx, a.apiClient(), user)
			if err == nil && !onlyLists {
				r, err = a.recoverFiles(ctx, user, r)
			}
			if err != nil {
				return err
			}
			return a.printResult(r, func(w io.Writer) { fmt.Fprintln(w, describeRecovery(r)) })
		},
	}
	cmd.Flags().BoolVar(&onlyLists, "dry-run", false, "only show what the backups have")
	cmd.Flags().BoolVar(&dismisses, "dismiss", false, "give these files up, so that the backup can be pruned")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "dismiss")
	return a.withOwnLogin(cmd, nil)
}

func (a *app) backupGiveUpCommand() *cobra.Command {
	cmd := a.withYesFlag(&cobra.Command{
		Use: "give-up LOGIN", Short: "Give up the lost files that backup recover would bring back", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			user := api.UserRequest{As: account.NormalizeLoginName(args[0])}
			r, err := backupapi.GetBackupRecovery.Call(cmd.Context(), a.apiClient(), user)
			if err != nil {
				return err
			}
			if err := a.confirm(describeOffers(r) + "\n" + i18n.English().Translate("recovery.dismiss.text")); err != nil {
				return err
			}
			return a.dismissRecovery(cmd.Context(), user)
		},
	})
	return a.withOwnLogin(cmd, nil)
}

func (a *app) dismissRecovery(ctx context.Context, user api.UserRequest) error {
	err := backupapi.DismissBackupRecovery.Run(ctx, a.apiClient(), user)
	return a.printSuccessIfOK(err, "Dismissed. The backup that has these files will be pruned like any other.")
}

// recoverFiles accepts the offers in r, and waits for the result. It fails unless all files are back.
func (a *app) recoverFiles(ctx context.Context, user api.UserRequest, r backupapi.BackupRecovery) (_ backupapi.BackupRecovery, err error) {
	canStart := func(o backupapi.RecoveryOffer) bool { return o.State != backupapi.RecoveryDone && !o.IsService }
	isRunning := slices.ContainsFunc(r.Offers, canStart)
	if isRunning {
		err = backupapi.StartBackupRecovery.Run(ctx, a.apiClient(), user)
	}
	progress := a.newProgressLine()
	defer progress.clear()
	for isRunning && err == nil {
		if err := sleep.For(ctx, progressInterval); err != nil {
			return r, err
		}
		r, err = backupapi.GetBackupRecovery.Call(ctx, a.apiClient(), user)
		isRunning = r.Has(backupapi.RecoveryRunning)
		var copied, files int
		for _, o := range r.Offers {
			copied += o.Copied
			files += o.Files
		}
		progress.show("Bringing files back: %d of %d …", copied, files)
	}
	isLeft := func(o backupapi.RecoveryOffer) bool { return o.State != backupapi.RecoveryDone || o.Missing > 0 }
	if err == nil && (slices.ContainsFunc(r.Offers, isLeft) || r.IsUnchecked && len(r.Offers) == 0) {
		err = &api.Error{Code: "backup-recover", Message: describeRecovery(r)}
	}
	return r, err
}

// describeRecovery describes the offers, and says what their owner must check after accepting them.
func describeRecovery(r backupapi.BackupRecovery) string {
	tr := i18n.English()
	lines := []string{describeOffers(r)}
	if r.Has(backupapi.RecoveryDone) {
		lines = append(lines, tr.Translate("recovery.afterwards"))
	}
	if slices.ContainsFunc(r.Offers, func(o backupapi.RecoveryOffer) bool { return !o.IsService }) {
		lines = append(lines, tr.Translate("recovery.hides-photos"))
	}
	return strings.Join(lines, "\n")
}

func describeOffers(r backupapi.BackupRecovery) string {
	tr := i18n.English()
	var lines []string
	for _, o := range r.Offers {
		lines = append(lines, fetchui.DescribeOffer(tr, o, time.Local))
	}
	if r.IsUnchecked {
		lines = append(lines, tr.Translate("recovery.unchecked"))
	}
	if len(lines) == 0 {
		return tr.Translate("recovery.none")
	}
	return strings.Join(lines, "\n")
}

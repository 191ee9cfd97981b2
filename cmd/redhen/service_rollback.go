package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api"
)

func (a *app) serviceRollbackCommand() *cobra.Command {
	var r serviceapi.RollBackRequest
	const short = "Return a hosted service to a snapshot from its history"
	cmd := managerCommand("rollback NAME ID", short, func(ctx context.Context, as string, args []string) error {
		r.Service = args[0]
		r.As = as
		r.Snapshot = args[1]
		if err := a.confirmEarlierSecrets(ctx, r); err != nil {
			return err
		}
		return printResponse(ctx, a, serviceapi.RollBackService, r, func(w io.Writer, s service.Snapshot) {
			fmt.Fprintf(w, "%s goes back to snapshot %s of %s, with the image %s. Later snapshots are kept.\n",
				r.Service, s.ID, s.Time.Local().Format(time.DateTime), s.Image)
		})
	})
	cmd.Long = short + ".\nIts data, image, settings and secrets go back. The command first names the secrets that change."
	cmd.Flags().BoolVar(&r.KeepsSecrets, "keep-secrets", false, "leave the values of the program's present secrets as they are")
	return cmd
}

// confirmEarlierSecrets names the secrets that going back changes. It waits for an answer only if a person
// is at a terminal, so that scripts keep working.
func (a *app) confirmEarlierSecrets(ctx context.Context, r serviceapi.RollBackRequest) error {
	if r.KeepsSecrets {
		return nil
	}
	request := serviceapi.SnapshotListRequest{Service: r.Service, As: r.As, Snapshot: r.Snapshot}
	list, err := serviceapi.ListSnapshots.Call(ctx, a.apiClient(), request)
	i := slices.IndexFunc(list, func(s service.Snapshot) bool { return len(s.ChangedSecrets)+len(s.LostSecrets) > 0 })
	if err != nil || i < 0 { // an older box sends its whole history, and restores no secrets
		return err
	}
	fmt.Fprint(sanitizingWriter{a.stderr}, describeEarlierSecrets(list[i]))
	if a.assumeYes || a.jsonOutput || !a.hasTerminalInput() {
		return nil
	}
	if !a.askToContinue() {
		return &api.Error{Code: "not-agreed", Message: "Nothing was changed."}
	}
	return nil
}

func describeEarlierSecrets(s service.Snapshot) (text string) {
	if len(s.ChangedSecrets) > 0 {
		text += "These secrets go back to the values that they had then: " + strings.Join(s.ChangedSecrets, ", ") + "\n"
	}
	if s.MayRestoreStolenSecrets {
		text += "If you replaced them because a box was stolen or split off, use --keep-secrets or replace them again.\n" +
			"Whoever has that box may know the earlier values.\n"
	}
	if len(s.LostSecrets) > 0 {
		text += "The earlier values of these secrets are not stored, so they keep their latest ones: " + strings.Join(s.LostSecrets, ", ") + "\n"
	}
	return text
}

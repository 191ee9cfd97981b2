package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// changeDirectories changes the settings of the public directories and prints their new status.
func (a *app) changeDirectories(ctx context.Context, change maintenance.DirectorySettings) error {
	if err := maintenance.ChangeDirectories.Run(ctx, a.apiClient(), change); err != nil {
		return err
	}
	return printResponse(ctx, a, maintenance.ListDirectories, api.None{}, printDirectories)
}

// printDirectories prints what the box has seen of each public directory.
func printDirectories(w io.Writer, all []maintenance.Directory) {
	for _, d := range all {
		state := "on, and has not answered since the box started"
		switch {
		case !d.IsEnabled:
			state = "off"
		case d.IsSilent:
			state = "on, but did not answer the last request"
		case !d.AnsweredAt.IsZero():
			state = "on, and last answered at " + d.AnsweredAt.Local().Format("15:04 on 2 January")
		case !d.IsInUse:
			state = "on, but not needed now"
		}
		fmt.Fprintf(w, "%s: %s.\n", i18n.English().Translate("directory."+d.Name), state)
		if len(d.Bootstrap) > 0 {
			fmt.Fprintf(w, "    Bootstrap contacts: %s\n", strings.Join(d.Bootstrap, ", "))
		}
	}
}

// checkDirectories stores a test record in each enabled public directory and reads it back. It
// fails if no directory returns its record.
func (a *app) checkDirectories(ctx context.Context) error {
	if !a.jsonOutput {
		fmt.Fprintln(a.stderr, i18n.English().Translate("directories.check.now"))
	}
	checks, err := maintenance.CheckDirectories.Get(ctx, a.apiClient())
	if err != nil {
		return err
	}
	err = a.printResult(checks, func(w io.Writer) {
		for _, c := range checks {
			fmt.Fprintln(w, c.Description)
		}
		fmt.Fprintln(w, i18n.English().Translate("directories.check.limit"))
	})
	if err == nil && !slices.ContainsFunc(checks, func(c maintenance.DirectoryCheck) bool { return c.IsReread }) {
		return &api.Error{Code: "no-directory", Message: "No public directory returned a test record. Nothing is lost. Check that a directory is on, and that this network allows outgoing UDP."}
	}
	return err
}

// printDiagnosis prints why a box is not connected, if there is a reason.
func printDiagnosis(w io.Writer, d status.ConnectivityDiagnosis) {
	if d.Code == "" {
		return
	}
	fmt.Fprintf(w, "%s\n    %s\n", d.Reason, d.SuggestedAction)
	if d.Code == status.DiagnosisDirectoriesOff {
		fmt.Fprintln(w, "    The options of redhen doctor for this are --strangers, --ipfs and --mainline. A box that was started with --no-lan uses no directory.")
	}
	if d.Code != status.DiagnosisNoSign {
		fmt.Fprintln(w, "    If a house forwards a port by hand, enter its address with redhen address.")
	}
}

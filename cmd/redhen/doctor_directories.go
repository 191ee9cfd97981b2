package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

// changeDirectories changes the settings of the public directories and prints their new status.
func (a *app) changeDirectories(ctx context.Context, change api.DirectorySettings) error {
	if err := a.apiClient().ChangeDirectories(ctx, change); err != nil {
		return err
	}
	all, err := a.apiClient().Directories(ctx)
	if err != nil {
		return err
	}
	return a.printResult(all, func(w io.Writer) { printDirectories(w, all) })
}

// printDirectories prints what the box has seen of each public directory.
func printDirectories(w io.Writer, all []api.Directory) {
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
		fmt.Fprintln(a.stderr, "Storing a test record in each public directory. This takes up to two minutes.")
	}
	checks, err := a.apiClient().CheckDirectories(ctx)
	if err != nil {
		return err
	}
	var text strings.Builder
	failure := error(&api.Error{Code: "no-directory", Message: "No public directory returned a test record. Nothing is lost. Check the internet connection, and that the network allows outgoing UDP."})
	for _, c := range checks {
		result := "off, so it was not checked"
		switch {
		case c.IsReread:
			result, failure = fmt.Sprintf("stored a test record and returned it, in %v", c.Took.Round(time.Second/10)), nil
		case c.IsStored:
			result = "stored a test record, but did not return it"
		case c.IsEnabled:
			result = "did not store a test record"
		}
		fmt.Fprintf(&text, "%s: %s.\n", i18n.English().Translate("directory."+c.Name), result)
	}
	text.WriteString("This check does not show whether the routers of two houses let their boxes connect.\n")
	if err := a.printResult(checks, func(w io.Writer) { io.WriteString(w, text.String()) }); err != nil {
		return err
	}
	return failure
}

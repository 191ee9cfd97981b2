package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

func (a *app) backupCheckCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "check [TARGET]",
		Short: "Decrypt the whole newest backup of each target, to see that it would restore",
		Long: "Decrypt the whole newest backup of each target, or of the one with this path, name or ID, and replace what is damaged.\n" +
			"It exits with 1 if damage remains, and names the files that would be lost. The box continues an interrupted check by itself.",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			printer := checkPrinter{app: a, shownPercent: map[string]int{}}
			request := backupapi.RunBackupRequest{Target: a.backupTargetArg(args)}
			last, err := backupapi.CheckBackup.Call(cmd.Context(), a.apiClient(), request, printer.print)
			if err != nil {
				return err
			}
			return a.printResult(last, func(io.Writer) {})
		},
	}
}

// checkPrinter prints the progress and the results of "redhen backup check".
type checkPrinter struct {
	*app
	shownPercent map[string]int // by the ID of the target
}

func (c checkPrinter) print(p backupapi.BackupProgress) {
	b := p.Current
	if b == nil {
		return
	}
	if b.IsChecking {
		if shown, isShown := c.shownPercent[b.ID]; !c.jsonOutput && (!isShown || shown != b.CheckedPercent) {
			fmt.Fprintf(sanitizingWriter{c.stderr}, "%s: %d%% checked …\n", b.Title(i18n.English()), b.CheckedPercent)
		}
		c.shownPercent[b.ID] = b.CheckedPercent
		return
	}
	out := sanitizingWriter{c.stdout}
	if c.jsonOutput {
		out = sanitizingWriter{c.stderr} // the lost files belong to the error message
	} else {
		fmt.Fprintln(out, describeCheck(*b, time.Now()))
	}
	for _, path := range p.LostPaths {
		fmt.Fprintf(out, "  would be lost: %q\n", path)
	}
}

// describeCheck returns the result of a check that has ended, with each warning on a line of its own.
func describeCheck(b status.Backup, now time.Time) string {
	tr := i18n.English()
	result := "The check did not pass."
	if !b.CheckedBackup.IsZero() && b.LostFiles == 0 {
		result = "The check passed. The backup of " + b.CheckedBackup.Local().Format("2006-01-02 15:04") + " would restore whole."
	}
	lines := append([]string{b.Title(tr) + ": " + result}, b.Warnings(tr, now)...)
	return strings.Join(lines, "\n  ")
}

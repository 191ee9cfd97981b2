package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

// unsentWritesCommand returns the command "redhen unsent". The command reports corruption in the
// box's journals of writes that have not been replicated to another house yet, and can discard the
// corrupt journals.
func (a *app) unsentWritesCommand() *cobra.Command {
	var discard bool
	cmd := &cobra.Command{
		Use: "unsent", Short: "Show or discard corrupt journals of changes that no other house has yet", Args: cobra.NoArgs,
		Long: "Show whether this box has corrupt journals. A journal holds changes that no other house has yet.\n" +
			"The readable changes are still replicated. The box does not delete unused data until you discard\n" +
			"the corrupt journals.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			found, err := maintenance.GetCorruptJournals.Get(cmd.Context(), a.apiClient())
			switch {
			case err != nil:
				return err
			case found.Count == 0:
				return a.printResult(found, func(w io.Writer) { fmt.Fprintln(w, "No corrupt journals.") })
			case !discard:
				return a.printResult(found, func(w io.Writer) { fmt.Fprintf(w, "%s\nThen: %s unsent --give-up\n", found.Message, a.program()) })
			}
			err = maintenance.DiscardCorruptJournals.Run(cmd.Context(), a.apiClient(), api.None{})
			return a.printSuccessIfOK(err, "Discarded the corrupt journals. The box will delete unused data again.")
		},
	}
	cmd.Flags().BoolVar(&discard, "give-up", false, "delete the corrupt journals; their unreadable changes are lost")
	return cmd
}

func (a *app) scrubCommand() *cobra.Command {
	return &cobra.Command{
		Use: "scrub", Short: "Verify all data on this box and repair what is corrupt", Args: cobra.NoArgs,
		Long: "Verify all data on this box and repair what is corrupt. The box also does this automatically every\n" +
			"month, at a low speed. After Ctrl-C the scrub continues at that speed.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			lastPercent := -1
			last, err := maintenance.Scrub.Call(cmd.Context(), a.apiClient(), api.None{}, func(s maintenance.ScrubProgress) {
				percent := int(100 * s.ReadBytes / max(s.TotalBytes, 1))
				if percent == lastPercent {
					return
				}
				lastPercent = percent
				if a.jsonOutput {
					json.NewEncoder(a.stdout).Encode(s)
				} else {
					fmt.Fprintf(a.stdout, "%s of %s read\n", status.FormatBytes(s.ReadBytes), status.FormatBytes(s.TotalBytes))
				}
			})
			if err != nil {
				return err
			}
			return a.printResult(last, func(w io.Writer) { fmt.Fprintln(w, last.Message) })
		},
	}
}

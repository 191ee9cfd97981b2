package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

// unsentWritesCommand returns the command "redhen unsent". The command reports corruption in the
// box's journals of writes that have not been replicated to another house yet, and can discard the
// corrupt journals.
func (a *app) unsentWritesCommand() *cobra.Command {
	var discard bool
	cmd := &cobra.Command{
		Use: "unsent", Short: "What the disk damaged of changes that no other house has yet; give it up", Args: cobra.NoArgs,
		Long: "Show whether the disk damaged the box's notes of changes that no other house has yet.\nWhat can be read of them is sent all the same. While they are kept, the box removes nothing that nobody needs.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			found, err := a.apiClient().CorruptJournals(cmd.Context())
			switch {
			case err != nil:
				return err
			case found.Count == 0:
				return a.printResult(found, func(w io.Writer) { fmt.Fprintln(w, "Nothing is damaged.") })
			case !discard:
				return a.printResult(found, func(w io.Writer) { fmt.Fprintf(w, "%s\nThen: redhen unsent --give-up\n", found.Message) })
			}
			if err := a.apiClient().DiscardCorruptJournals(cmd.Context()); err != nil {
				return err
			}
			return a.printSuccess("The damaged notes are given up. The box tidies up its room again.")
		},
	}
	cmd.Flags().BoolVar(&discard, "give-up", false, "remove the damaged notes, with what cannot be read of them")
	return cmd
}

func (a *app) scrubCommand() *cobra.Command {
	return &cobra.Command{
		Use: "scrub", Short: "Read everything again that this box keeps, and mend what has gone bad", Args: cobra.NoArgs,
		Long: "Read everything again that this box keeps, and mend what has gone bad.\nThe box does so by itself every month, slowly. Ctrl-C lets it go on slowly.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			lastPercent := -1
			last, err := a.apiClient().Scrub(cmd.Context(), func(s api.ScrubProgress) {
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

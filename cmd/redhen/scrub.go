package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

func (a *app) unsentCommand() *cobra.Command {
	var giveUp bool
	cmd := &cobra.Command{
		Use: "unsent", Short: "What the disk damaged of changes that no other house has yet; give it up", Args: cobra.NoArgs,
		Long: "Show whether the disk damaged the box's notes of changes that no other house has yet.\nWhat can be read of them is sent all the same. While they are kept, the box removes nothing that nobody needs.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			found, err := a.box().Unsent(cmd.Context())
			switch {
			case err != nil:
				return err
			case found.Notes == 0:
				return a.show(found, func(w io.Writer) { fmt.Fprintln(w, "Nothing is damaged.") })
			case !giveUp:
				return a.show(found, func(w io.Writer) { fmt.Fprintf(w, "%s\nThen: redhen unsent --give-up\n", found.Sentence) })
			}
			if err := a.box().GiveUpUnsent(cmd.Context()); err != nil {
				return err
			}
			return a.done("The damaged notes are given up. The box tidies up its room again.")
		},
	}
	cmd.Flags().BoolVar(&giveUp, "give-up", false, "remove the damaged notes, with what cannot be read of them")
	return cmd
}

func (a *app) scrubCommand() *cobra.Command {
	return &cobra.Command{
		Use: "scrub", Short: "Read everything again that this box keeps, and mend what has gone bad", Args: cobra.NoArgs,
		Long: "Read everything again that this box keeps, and mend what has gone bad.\nThe box does so by itself every month, slowly. Ctrl-C lets it go on slowly.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			told := -1
			last, err := a.box().Scrub(cmd.Context(), func(s api.Scrubbing) {
				percent := int(100 * s.Read / max(s.Total, 1))
				if percent == told {
					return
				}
				told = percent
				if a.json {
					json.NewEncoder(a.out).Encode(s)
				} else {
					fmt.Fprintf(a.out, "%s of %s read\n", status.Bytes(s.Read), status.Bytes(s.Total))
				}
			})
			if err != nil {
				return err
			}
			return a.show(last, func(w io.Writer) { fmt.Fprintln(w, last.Sentence) })
		},
	}
}

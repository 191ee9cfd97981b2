package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
)

func (a *app) updateCommand() *cobra.Command {
	var pin, unpin bool
	var postpone time.Duration
	cmd := &cobra.Command{
		Use: "update [FILE|ADDRESS]", Short: "What release the box runs; install another, pin or postpone", Args: cobra.MaximumNArgs(1),
		Long: "Show what release the box runs. With a signed update file, or its address, install that.\nA box takes a release that has done well at a friend's for a day by itself, unless it is pinned or that is postponed.",
		RunE: func(cmd *cobra.Command, args []string) error {
			var o api.UpdateRequest
			if pin || unpin {
				o.PinRelease = &pin
			}
			if cmd.Flags().Changed("postpone") {
				hours := int(postpone / time.Hour)
				o.PostponeHours = &hours
			}
			if len(args) == 1 && !isHTTPURL(args[0]) {
				return a.uploadUpdateFile(cmd.Context(), args[0])
			}
			if len(args) == 1 {
				o.FromURL = args[0]
			}
			u, err := a.requestUpdate(cmd.Context(), o)
			if err != nil {
				return err
			}
			return a.printResult(u, func(w io.Writer) { printUpdateStatus(w, u, o.FromURL != "") })
		},
	}
	cmd.Flags().BoolVar(&pin, "pin", false, "take no release from friends' boxes")
	cmd.Flags().BoolVar(&unpin, "unpin", false, "take them again")
	cmd.Flags().DurationVar(&postpone, "postpone", 0, "take none for so long, in whole hours; 0 ends that")
	cmd.MarkFlagsMutuallyExclusive("pin", "unpin")
	return cmd
}

func isHTTPURL(s string) bool {
	return strings.HasPrefix(s, "https://") || strings.HasPrefix(s, "http://")
}

// requestUpdate sends the update request to the box. If the request is empty, it only fetches the
// update status.
func (a *app) requestUpdate(ctx context.Context, o api.UpdateRequest) (api.UpdateStatus, error) {
	if o == (api.UpdateRequest{}) {
		return a.apiClient().UpdateStatus(ctx)
	}
	return a.apiClient().RequestUpdate(ctx, o)
}

func (a *app) uploadUpdateFile(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return &usageError{fmt.Errorf("update: %w", err)}
	}
	defer f.Close()
	message, err := a.apiClient().UploadUpdate(ctx, f)
	if err != nil {
		return err
	}
	return a.printSuccess("%s", strings.TrimSpace(message))
}

func printUpdateStatus(w io.Writer, u api.UpdateStatus, installed bool) {
	if installed {
		fmt.Fprintln(w, "It is installed, and the box restarts; if it does not do well within five minutes, the box goes back by itself.")
		return
	}
	fmt.Fprintf(w, "The box runs release %s (%d).\n", u.Release, u.ReleaseNumber)
	if u.IsReleaseOnTrial {
		fmt.Fprintln(w, "It is on trial: the box makes sure that all is well, or goes back by itself.")
	}
	switch {
	case u.IsReleasePinned:
		fmt.Fprintln(w, "It is pinned: nothing newer is taken from friends' boxes.")
	case u.PostponedUntil.After(time.Now()):
		fmt.Fprintf(w, "Nothing newer is taken from friends' boxes until %s.\n", u.PostponedUntil.Format("15:04 on 2 January"))
	}
}

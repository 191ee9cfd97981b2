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
		Use: "update [FILE|ADDRESS]", Short: "Show the running release, install an update, or pin or postpone updates", Args: cobra.MaximumNArgs(1),
		Long: "Show the running release. With a signed update file or its URL, install that update. A box\n" +
			"automatically installs a release that has run well on another box of the circle for a day,\n" +
			"unless updates are pinned or postponed.",
		RunE: func(cmd *cobra.Command, args []string) error {
			var o api.UpdateRequest
			if pin || unpin {
				o.PinRelease = &pin
			}
			if cmd.Flags().Changed("postpone") {
				if postpone%time.Hour != 0 {
					return &usageError{fmt.Errorf("--postpone %v is not a whole number of hours", postpone)}
				}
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
	cmd.Flags().BoolVar(&pin, "pin", false, "do not install updates from other boxes")
	cmd.Flags().BoolVar(&unpin, "unpin", false, "install updates from other boxes again")
	cmd.Flags().DurationVar(&postpone, "postpone", 0, "do not install updates from other boxes for this long, in whole hours; 0 cancels")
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
		return api.GetUpdateStatus.Get(ctx, a.apiClient())
	}
	return api.RequestUpdate.Call(ctx, a.apiClient(), o)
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
		fmt.Fprintln(w, "Update installed. The box is restarting and will roll back automatically if it is not healthy within five minutes.")
		return
	}
	fmt.Fprintf(w, "Running release %s (%d).\n", u.Release, u.ReleaseNumber)
	if u.IsReleaseOnTrial {
		fmt.Fprintln(w, "This release is on trial. The box rolls back automatically if its health checks fail.")
	}
	switch {
	case u.IsReleasePinned:
		fmt.Fprintln(w, "This release is pinned. Updates from other boxes are not installed.")
	case u.PostponedUntil.After(time.Now()):
		fmt.Fprintf(w, "Updates from other boxes are postponed until %s.\n", u.PostponedUntil.Format("15:04 on 2 January"))
	}
}

package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

// isBehindProxy evaluates the flag --behind-proxy. The file system must be rooted at /.
//
// A container without host networking sees only virtual interfaces. Depending on the runtime, its
// visitors then arrive from the bridge's gateway, from its own address or from another container.
func isBehindProxy(flag string, isInContainer bool, root fs.FS) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(flag)) {
	case "yes", "true", "on":
		return true, nil
	case "no", "false", "off":
		return false, nil
	case "auto":
		devices, _ := fs.Glob(root, "sys/class/net/*/device") // the pattern is valid
		return isInContainer && len(devices) == 0, nil
	}
	return false, &usageError{fmt.Errorf("--behind-proxy %q: must be yes, no or auto", flag)}
}

// chooseStateDir returns newDir if it is set and dir is an empty directory, and otherwise dir. The
// compose file uses this to keep a box in its volume, and to put a new box into a folder. A
// directory that cannot be read may hold a box, so it is never passed over.
func chooseStateDir(dir, newDir string) string {
	if newDir == "" {
		return dir
	}
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) > 0 {
		return dir
	}
	return newDir
}

// healthCheckTimeout is shorter than the timeout that the container image gives its health check.
const healthCheckTimeout = 20 * time.Second

func (a *app) healthCheckCommand() *cobra.Command {
	return &cobra.Command{
		Use: "healthcheck", Short: "Check that the box on this machine is running, for container runtimes", Args: cobra.NoArgs,
		Long: "Exit with 0 if the box has started and its web pages answer, and otherwise with 1. The box need\n" +
			"not be in a circle or reach other houses; redhen status reports on that.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), healthCheckTimeout)
			defer cancel()
			if err := a.checkHealth(ctx); err != nil && a.remote != nil {
				return err // a wrong password or address says nothing about the box's health
			} else if err != nil {
				return &api.Error{Code: "unhealthy", Message: fmt.Sprintf("The box is not healthy: %v", err)}
			}
			return a.printSuccess("The box is running.")
		},
	}
}

// checkHealth returns an error unless the box has started normally and answers on its web port.
func (a *app) checkHealth(ctx context.Context) error {
	box, err := boxapi.GetBox.Get(ctx, a.apiClient())
	switch {
	case err != nil:
		return err
	case !box.DegradedReason.IsZero():
		return api.DegradedError(box.DegradedReason)
	case box.WebAddress == "" || a.remote != nil:
		return nil
	}
	return boxapi.CheckWebServer(ctx, box.WebAddress)
}

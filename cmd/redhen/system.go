package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"redhen/appliance/frontend/api"
)

// remoteBoxFlags selects a box on the network. A box that runs from an image has no shell, so its
// keeper runs the command on another computer.
type remoteBoxFlags struct{ address, keeper string }

func (f *remoteBoxFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.address, "address", "", "address of a box on the network, such as mill.local (default: the box on this machine)")
	cmd.Flags().StringVar(&f.keeper, "keeper", "", "login name of that box's keeper")
	cmd.MarkFlagsRequiredTogether("address", "keeper")
	cmd.Annotations = stdinHelpAnnotation("the keeper's password, if --address is given")
}

// clientFor returns a client for the box that the flags select.
func (a *app) clientFor(f remoteBoxFlags) (*api.Client, error) {
	if f.address == "" {
		return a.apiClient(), nil
	}
	password, err := a.readPassword("Password of " + f.keeper)
	if err != nil {
		return nil, err
	}
	client, err := api.NewRemoteClient(f.address, f.keeper, password)
	if err != nil {
		return nil, &usageError{fmt.Errorf("--address: %w", err)}
	}
	return client, nil
}

func (a *app) systemLogCommand() *cobra.Command {
	var remote remoteBoxFlags
	cmd := &cobra.Command{
		Use: "syslog", Short: "Show a box's recent technical messages and kernel warnings", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := a.clientFor(remote)
			if err != nil {
				return err
			}
			log, err := api.GetSystemLog.Get(cmd.Context(), client)
			if err != nil {
				return err
			}
			return a.printResult(log, func(w io.Writer) { io.WriteString(w, log.Text()) })
		},
	}
	remote.addTo(cmd)
	return cmd
}

func (a *app) restartCommand() *cobra.Command {
	return a.powerCommand("restart", api.PreviewRestart, api.Restart, "Restart a box", "The box is restarting.")
}

func (a *app) shutdownCommand() *cobra.Command {
	return a.powerCommand("shutdown", api.PreviewShutdown, api.ShutDown, "Turn off a box that runs from an image", "The box is shutting down. Wait a minute before you unplug it.")
}

// powerCommand returns the command that performs an action after it has shown the consequences.
func (a *app) powerCommand(use string, describe api.Op[api.None, api.PowerPreview], perform api.Op[api.None, api.None], short, done string) *cobra.Command {
	var remote remoteBoxFlags
	var confirmed bool
	cmd := &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := a.clientFor(remote)
			if err != nil {
				return err
			}
			preview, err := describe.Get(cmd.Context(), client)
			if err != nil {
				return err
			}
			fmt.Fprintf(sanitizingWriter{a.stderr}, "%s\n%s\n", preview.Description, preview.OutageText)
			if !confirmed && !a.askToContinue() {
				return errors.New("not confirmed, so nothing was changed; add --yes to confirm")
			}
			if err := perform.Run(cmd.Context(), client, api.None{}); err != nil {
				return err
			}
			return a.printSuccess("%s", done)
		},
	}
	remote.addTo(cmd)
	cmd.Flags().BoolVar(&confirmed, "yes", false, "do not ask for confirmation")
	return cmd
}

// askToContinue reports whether the user agrees. Without a terminal it returns false.
func (a *app) askToContinue() bool {
	f, ok := a.stdin.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return false
	}
	fmt.Fprint(a.stderr, "Continue? [y/N] ")
	answer, _ := bufio.NewReader(f).ReadString('\n') // no answer means no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

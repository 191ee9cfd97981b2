package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/board/container"
	"redhen/cmd/redhen/install"
	"redhen/images/update/selfupdate"
)

func (a *app) installCommand() *cobra.Command {
	c := install.Config{}
	var relay, hosting, noHosting bool
	var r relayFlags
	var cloud cloudInitFlags
	cmd := &cobra.Command{
		Use: "install", Short: "Install a box as a service that starts at boot (needs root)", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if c.P2PPort < 0 || c.P2PPort > 65535 {
				return &usageError{fmt.Errorf("--p2p %d: invalid port", c.P2PPort)}
			}
			if c.SourceBinaryPath, err = os.Executable(); err != nil {
				return fmt.Errorf("install: %w", err)
			}
			r.p2pPort = c.P2PPort
			if hosting {
				c.Hosting = install.HostingOn
			} else if noHosting {
				c.Hosting = install.HostingOff
			}
			switch {
			case hosting && noHosting:
				return &usageError{errors.New("--hosting cannot be used with --no-hosting")}
			case relay && c.Hosting != install.HostingUnchanged:
				return &usageError{errors.New("--hosting and --no-hosting cannot be used with --relay: a relay hosts no programs")}
			case !hosting && cmd.Flags().Changed("hosting"):
				return &usageError{errors.New("use --no-hosting to turn hosting off")}
			case relay && c.HTTPAddr != "":
				return &usageError{errors.New("--http cannot be used with --relay: a relay has no web interface")}
			case !cloud.enabled && cloud != cloudInitFlags{}:
				return &usageError{errors.New("--program and --sha256 require --cloud-init")}
			case relay && cloud.enabled:
				return a.printCloudInit(cmd.Context(), c.SourceBinaryPath, r, cloud)
			case relay:
				return a.installRelay(cmd.Context(), a.withLocalMachine(c), r)
			case len(r.allowedCircles) > 0 || r.dailyLimitGB != 0 || r.metricsAddr != "":
				return &usageError{errors.New("--allow, --daily-gb and --metrics require --relay")}
			case r.usesInvitations() || r.host != "" || len(r.publicIPs) > 0 || cloud.enabled:
				return &usageError{errors.New("--zone, --host, --public-ip, --join, --invite-only and --cloud-init require --relay")}
			}
			return explainInstallError(install.Install(cmd.Context(), a.withLocalMachine(c)))
		},
	}
	cmd.Flags().StringVar(&c.HTTPAddr, "http", "", "host:port of the web pages (default :80)")
	cmd.Flags().IntVar(&c.P2PPort, "p2p", 0, "TCP and UDP port for the other boxes (default 4717)")
	cmd.Flags().BoolVar(&hosting, "hosting", false, "let the box host programs, for which it runs as root; also works with the Debian package")
	cmd.Flags().BoolVar(&noHosting, "no-hosting", false, "turn hosting off, and return the box's files to the user redhen")
	cmd.Flags().BoolVar(&c.AllowsUnsaved, "yes", false, "turn hosting off even if a program could not save its last changes")
	cmd.Flags().BoolVar(&relay, "relay", false, "install a relay (see redhen relay) instead of a box")
	cmd.Flags().BoolVar(&cloud.enabled, "cloud-init", false, "change nothing here, and print a cloud-init file that installs the relay on a new server")
	cmd.Flags().StringVar(&cloud.programURL, "program", "", "URL from which the new server downloads redhen, for --cloud-init")
	cmd.Flags().StringVar(&cloud.checksum, "sha256", "", "SHA-256 of the file at --program (default that of this program)")
	r.addSharedFlags(cmd.Flags())
	return cmd
}

func (a *app) uninstallCommand() *cobra.Command {
	var relay bool
	cmd := &cobra.Command{
		Use: "uninstall", Short: "Remove the installed service and keep its data (needs root)", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if relay {
				return explainInstallError(install.UninstallRelay(cmd.Context(), a.withLocalMachine(install.Config{})))
			}
			return explainInstallError(install.Uninstall(cmd.Context(), a.withLocalMachine(install.Config{})))
		},
	}
	cmd.Flags().BoolVar(&relay, "relay", false, "remove the installed relay")
	return cmd
}

// withLocalMachine completes c with the output, the user ID and the command runner of this machine.
func (a *app) withLocalMachine(c install.Config) install.Config {
	c.Out, c.CallerUID = a.stdout, os.Geteuid()
	c.CheckKernel = container.NewRuntime(container.Config{ProgramDir: install.ContainerRuntimeDir}).Check
	c.RunCommand = func(ctx context.Context, name string, args ...string) error {
		out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, bytes.TrimSpace(out))
		}
		return nil
	}
	return c
}

// explainInstallError converts an error of installing or uninstalling into a message for the user.
func explainInstallError(err error) error {
	newError := func(code, format string, args ...any) error {
		return &api.Error{Code: code, Message: fmt.Sprintf(format, args...)}
	}
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, install.ErrNotRoot):
		return newError("not-allowed", "This command requires root. Nothing was changed. Run it with sudo.")
	case errors.Is(err, install.ErrNoSystemd):
		return newError("no-systemd", "This machine does not use systemd. Nothing was changed. Configure its init system to start redhen run.")
	case errors.Is(err, install.ErrDebianPackageInstalled):
		return newError("packaged", "redhen was installed as a Debian package. Nothing was changed. Use apt to install or remove it.")
	case errors.Is(err, install.ErrNotPackagedProgram):
		return newError("packaged", "Run this command with /usr/bin/redhen, because redhen was installed as a Debian package. Nothing was changed. If that program lacks the flag, upgrade the package.")
	case errors.Is(err, install.ErrEarlierInstall):
		return newError("packaged", "The box still runs the program of an earlier redhen install, and not that of the package. "+
			"Nothing was changed. Delete %s and %s, run sudo systemctl reenable redhen, and try again.",
			install.SystemdUnitPath, install.BinaryPath)
	case errors.Is(err, selfupdate.ErrWouldDowngrade):
		return newError("cannot-host", "Hosting is still off, because the box would go back to an older release. "+
			"Install the package or program of the release that the box runs, or a newer one, and try again.")
	case errors.Is(err, install.ErrUnsavedPrograms):
		return newError("unsaved", "The box was restarted with hosting still on, because a program may have changes that are only on this box. "+
			"Let the program run on this box until redhen service list shows that it is saved, and try again. To leave the changes on this box, add --yes.")
	case errors.Is(err, install.ErrNoContainerRuntime):
		return newError("cannot-host", "Install the programs that run containers first: sudo apt install crun catatonit. Nothing was changed.")
	case errors.Is(err, install.ErrInContainer):
		return newError("cannot-host", "A box in a container cannot host programs. Nothing was changed. Install redhen on the machine itself, or in a virtual machine.")
	case errors.Is(err, install.ErrCannotIsolate):
		return newError("cannot-host", "Hosting is not possible, because %v. Nothing was changed.", err)
	case errors.Is(err, install.ErrNoAllowedCircles):
		return newError("no-circle", "The relay has no allowed circles. Nothing was changed. Add --zone or --invite-only to admit circles by invitation, or --allow with a circle's key, which redhen doctor shows.")
	case errors.Is(err, install.ErrNotInstalled):
		return newError("not-installed", "No box is installed on this machine. Nothing was changed. To stop a box started with redhen run, press Ctrl-C.")
	case errors.Is(err, install.ErrPortInUse):
		return newError("port-taken", "The web interface's address is in use: %v. Nothing was changed. Stop the other program, or choose another address with --http, such as :8080.", err)
	}
	return newError("no-install", "The command failed: %v. The box's data was not changed. Fix the problem, then run the command again.", err)
}

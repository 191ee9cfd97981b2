package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/text/charset"
)

// hostedServiceCommands returns the subcommands of "service" for programs that the boxes run.
func (a *app) hostedServiceCommands() []*cobra.Command {
	return []*cobra.Command{
		a.programCommand("install", "Install a container image as a service that the boxes run"),
		a.programCommand("update", "Change the image or the settings of a hosted service"),
		managerCommand("stop NAME", "Stop a hosted service, and keep its data", a.stopService(true, "%s is stopping.")),
		managerCommand("start NAME", "Start a hosted service that was stopped", a.stopService(false, "%s is starting.")),
		a.serviceLogCommand(),
		a.serviceExecCommand(), a.serviceHistoryCommand(), a.serviceDownloadCommand(), a.serviceUploadCommand(),
		a.serviceRollbackCommand(),
		a.serviceHostingCommand(),
		oneArgumentCommand("allow NAME", "Allow a hosted service to run on this box, with your internet address and this box's kernel", a.allowHosting),
		oneArgumentCommand("withdraw NAME", "Decline or end the hosting of a service on this box", a.withdrawHosting),
	}
}

// commandWithProgramArgs is like managerCommand for a name that "--" and any arguments may follow.
// The arguments are nil without "--".
func commandWithProgramArgs(use, short string, run func(ctx context.Context, as, name string, args []string) error) *cobra.Command {
	var programArgs []string
	cmd := managerCommand(use, short, func(ctx context.Context, as string, args []string) error { return run(ctx, as, args[0], programArgs) })
	runWithName := cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if dash := cmd.ArgsLenAtDash(); dash >= 0 {
			args, programArgs = args[:dash], append([]string{}, args[dash:]...)
		}
		return cobra.ExactArgs(1)(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return runWithName(cmd, args[:1]) }
	return cmd
}

// programFlags holds the flags of "service install" and "service update".
type programFlags struct {
	serviceapi.ProgramRequest
	archive, port, memory, disk string
	data                        []string
	env, secretEnv              []string
	envFile, secretEnvFile      string
	canCross, skipsHealthCheck  bool
	entrypoint, user            string
	resetsEntrypoint            bool
}

func (a *app) programCommand(verb, short string) (cmd *cobra.Command) {
	var f programFlags
	var project composeFlags
	cmd = commandWithProgramArgs(verb+" NAME [-- ARGUMENT...]", short, func(ctx context.Context, as, name string, args []string) error {
		f.Service, f.As, f.Args, f.IsUpdate = name, as, args, verb == "update"
		if err := a.parseProgramFlags(cmd, &f); err != nil {
			return err
		}
		send := func() (*service.Overview, error) { return a.sendProgram(ctx, f) }
		if len(project.files) > 0 {
			send = func() (*service.Overview, error) { return a.sendCompose(ctx, f, project) }
		} else if err := project.checkUnused(cmd); err != nil {
			return err
		}
		if f.data != nil && !project.isDryRun {
			f.IsStopped = new(true)
			return a.installWithData(ctx, as, name, f.data, send)
		}
		result, err := send()
		if err != nil || project.isDryRun {
			return err
		}
		return a.printService(*result, nil)
	})
	cmd.Long = short + ". The arguments replace the image's command.\n" +
		"Variables and arguments can contain ${REDHEN_URL}, ${REDHEN_ISSUER}, ${REDHEN_CLIENT_ID} and\n${REDHEN_CLIENT_SECRET}."
	flags := cmd.Flags()
	flags.StringVar(&f.Image, "image", "", "`REFERENCE` of an image in a registry, such as gitea/gitea:1.22")
	flags.StringVar(&f.archive, "archive", "", "`FILE` with an image from docker save or podman save")
	flags.StringVar(&f.RegistryLogin, "registry-login", "", "`NAME` with which to log in to the registry; the password is read from standard input and not stored")
	flags.StringVar(&f.port, "port", "", "`PORT` on which the program serves HTTP (at first the image's)")
	flags.StringArrayVar(&f.Volumes, "volume", nil, "`PATH` of a folder whose contents are saved; repeat the flag to name all (at first the image's)")
	flags.StringArrayVar(&f.AddVolumes, "add-volume", nil, "`PATH` or CONTAINER:PATH of a further volume, which keeps the files that are in it; can be repeated")
	flags.StringVar(&f.memory, "memory", "", "memory limit as a `SIZE` (at first 256M)")
	flags.StringVar(&f.disk, "disk", "", "`SIZE` of all volumes together (at first 1G)")
	flags.StringArrayVar(&f.env, "env", nil, "`NAME=VALUE` of an environment variable; can be repeated")
	flags.StringVar(&f.envFile, "env-file", "", "`FILE` with one NAME=VALUE per line")
	flags.StringArrayVar(&f.secretEnv, "secret-env", nil, "`NAME` of a secret variable, whose value comes from this command's environment or else from standard input; can be repeated")
	flags.StringVar(&f.secretEnvFile, "secret-env-file", "", "`FILE` with one secret NAME=VALUE per line")
	flags.StringArrayVar(&f.UnsetEnv, "unset-env", nil, "`NAME` of a variable to remove; can be repeated")
	flags.BoolVar(&f.canCross, "cross-architectures", false, "let the data move between arm64 and amd64, which is safe for SQLite and plain files")
	flags.BoolVar(&f.skipsHealthCheck, "skip-health-check", false, "do not restart a program that stops answering")
	flags.StringVar(&f.entrypoint, "entrypoint", "", "`COMMAND` that replaces the image's entry point and command; an empty one removes the entry point")
	flags.StringVar(&f.user, "user", "", "`USER[:GROUP]` as which the program runs, by name or number; an empty one restores the image's")
	if verb == "update" {
		flags.BoolVar(&f.resetsEntrypoint, "reset-entrypoint", false, "use the image's entry point again")
		cmd.MarkFlagsMutuallyExclusive("entrypoint", "reset-entrypoint")
	}
	cmd.MarkFlagsMutuallyExclusive("image", "archive")
	if verb == "install" {
		flags.StringArrayVar(&f.data, "data", nil, "`FILE[=PATH]` to upload into the volumes before the first start, as upload does with --to PATH; can be repeated")
		flags.StringVar(&f.Preset, "preset", "", "`NAME` of ready-made settings: gitea, gotosocial or vaultwarden")
		flags.StringVar(&f.Audience, "audience", "", "who can use the service: managers, circle or public (by default public with a preset, and else managers)")
	}
	project.register(cmd, verb == "update")
	return cmd
}

// parseProcessFlags sets the entry point and the user of the request, if their flags are given.
func (f *programFlags) parseProcessFlags(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("user") {
		f.User = &f.user
	}
	switch {
	case f.resetsEntrypoint:
		f.Entrypoint = []string{}
	case strings.TrimSpace(f.entrypoint) != "":
		f.Entrypoint, _, err = settingtext.SplitWords(f.entrypoint)
	case cmd.Flags().Changed("entrypoint"):
		f.Entrypoint = []string{""}
	}
	return err
}

// parseProgramFlags completes the request in f.
func (a *app) parseProgramFlags(cmd *cobra.Command, f *programFlags) (err error) {
	var memoryErr, diskErr, envErr, secretErr error
	f.MemoryMiB, memoryErr = settingtext.ParseMiB(nil, f.memory)
	f.DiskMiB, diskErr = settingtext.ParseMiB(nil, f.disk)
	f.Env, envErr = readVariables(f.envFile)
	f.SecretEnv, secretErr = readVariables(f.secretEnvFile)
	if err := cmp.Or(memoryErr, diskErr, envErr, secretErr); err != nil {
		return &usageError{err}
	}
	var ok bool
	if f.Port, ok = userinput.IntegerInRange(f.port, 1, 65535); !ok && f.port != "" {
		return &usageError{errors.New("--port must be a number from 1 to 65535")}
	}
	for _, variable := range f.env {
		name, value, ok := strings.Cut(variable, "=")
		if f.Env[name] = value; !ok {
			return &usageError{fmt.Errorf("write --env as NAME=VALUE, not %q", variable)}
		}
	}
	if f.Volumes != nil {
		f.Volumes = append([]string{}, settingtext.SplitPaths(strings.Join(f.Volumes, "\n"))...)
	}
	if err := f.parseProcessFlags(cmd); err != nil {
		return &usageError{err}
	}
	if cmd.Flags().Changed("cross-architectures") {
		f.CanCrossArchitectures = &f.canCross
	}
	if cmd.Flags().Changed("skip-health-check") {
		f.SkipsHealthCheck = &f.skipsHealthCheck
	}
	return a.readProgramSecrets(f)
}

func (a *app) readProgramSecrets(f *programFlags) (err error) {
	if f.RegistryLogin != "" {
		f.RegistryPassword, err = a.readPassword("Password or token for the registry")
	}
	for _, name := range f.secretEnv {
		if strings.Contains(name, "=") {
			return &usageError{errors.New("give --secret-env only a name, because other users of this machine can see a command's arguments")}
		}
		if f.SecretEnv[name] = os.Getenv(name); f.SecretEnv[name] == "" && err == nil {
			f.SecretEnv[name], err = a.readPassword("Value of " + name)
		}
	}
	return err
}

// readVariables reads a file of variables. An empty name yields an empty map.
func readVariables(file string) (map[string]string, error) {
	if file == "" {
		return map[string]string{}, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return settingtext.ParseVariables(charset.Detect(text).Decode(text)) // PowerShell writes UTF-16
}

// imageProgress returns a function that prints how much of an image has been stored.
func (a *app) imageProgress() func(serviceapi.ProgramProgress) {
	reportedAt := time.Now()
	return func(p serviceapi.ProgramProgress) {
		if !a.jsonOutput && p.IsWaiting {
			reportedAt = time.Now()
			fmt.Fprintln(a.stderr, "The box cannot reach the registry or the other houses. It keeps trying.")
		} else if !a.jsonOutput && time.Since(reportedAt) >= importProgressInterval {
			reportedAt = time.Now()
			fmt.Fprintf(a.stderr, "%d of %d MB of the image stored.\n", p.DoneBytes/1e6, p.TotalBytes/1e6)
		}
	}
}

func (a *app) sendProgram(ctx context.Context, f programFlags) (_ *service.Overview, err error) {
	report := a.imageProgress()
	var last serviceapi.ProgramProgress
	if f.archive == "" {
		last, err = serviceapi.InstallProgram.Call(ctx, a.apiClient(), f.ProgramRequest, report)
	} else {
		archive, openErr := os.Open(f.archive)
		if openErr != nil {
			return nil, &usageError{openErr}
		}
		defer archive.Close()
		if info, err := archive.Stat(); err == nil && info.IsDir() {
			return nil, &usageError{fmt.Errorf("%s is a folder, so pack it with tar first", f.archive)}
		}
		f.Image = filepath.Base(f.archive)
		last, err = serviceapi.UploadProgram.Call(ctx, a.apiClient(), serviceapi.NewUploadProgramRequest(f.ProgramRequest, a.activity.count(archive)), report)
	}
	return last.Result, err
}

// writeProgram writes the rows that describe a hosted service.
func writeProgram(row func(label, value string), s service.Overview) {
	name, p := s.Name, s.Program
	update := "redhen service update " + name
	if len(s.Managers) > 0 {
		update += " --as " + s.Managers[0]
	}
	row("Status", p.Status)
	for _, warning := range p.Warnings {
		row("Warning", warning)
	}
	for _, folder := range p.UnsavedFolders {
		row("To keep it", update+" --add-volume "+settingtext.JoinWords([]string{folder.Place}))
	}
	for _, b := range p.Boxes {
		if b.AwaitsAnswer() {
			b.Status += " Its keeper can run: redhen service allow " + name
		} else if b.Detail != "" {
			b.Status += " (" + b.Detail + ")"
		}
		row("Box "+b.Box, b.Status)
	}
	row("Image", p.Image+" ("+p.Digest+")")
	for _, c := range p.Containers {
		row("Container "+c.Name, c.Image+", with the volumes: "+cmp.Or(strings.Join(c.Volumes, ", "), "none"))
	}
	if p.Entrypoint != nil {
		row("Entry point", settingtext.JoinWords(p.Entrypoint))
	}
	if p.User != "" {
		row("User", p.User)
	}
	row("Port", fmt.Sprint(p.Port))
	if len(p.Containers) == 0 { // otherwise each container has listed its own
		row("Volumes", cmp.Or(strings.Join(p.Volumes, ", "), "none"))
	}
	row("Limits", settingtext.FormatMiB(p.MemoryMiB)+" of memory, "+settingtext.FormatMiB(p.DiskMiB)+" for the volumes")
}

func (a *app) stopService(isStopped bool, done string) func(context.Context, string, []string) error {
	return func(ctx context.Context, as string, args []string) error {
		r := serviceapi.ProgramRequest{Service: args[0], As: as, IsUpdate: true, ProgramSettings: service.ProgramSettings{IsStopped: &isStopped}}
		return a.printSuccessIfOK(serviceapi.InstallProgram.Run(ctx, a.apiClient(), r, func(serviceapi.ProgramProgress) {}), done, args[0])
	}
}

func (a *app) serviceLogCommand() *cobra.Command {
	var container string
	cmd := managerCommand("log NAME", "Print the recent output of a hosted service", func(ctx context.Context, as string, args []string) error {
		return a.printServiceLog(ctx, serviceapi.LogRequest{Service: args[0], As: as, Container: container})
	})
	cmd.Flags().StringVar(&container, "container", "", "`NAME` of the only container whose output to print")
	return cmd
}

func (a *app) printServiceLog(ctx context.Context, r serviceapi.LogRequest) error {
	return printResponse(ctx, a, serviceapi.GetServiceLog, r, func(w io.Writer, logs []service.Output) {
		if len(logs) == 0 {
			fmt.Fprintln(a.stderr, "No box that is online has run the program since it started.")
		}
		for _, log := range logs {
			fmt.Fprintf(w, "== %s (%s) ==\n%s\n", log.House, log.Box, strings.TrimSuffix(strings.ReplaceAll(log.Text, "\r\n", "\n"), "\n"))
		}
	})
}

func (a *app) serviceExecCommand() *cobra.Command {
	var containerName string
	cmd := commandWithProgramArgs("exec NAME -- COMMAND [ARGUMENT...]", "Run a command in the container of a hosted service", func(ctx context.Context, as, name string, args []string) (err error) {
		r := serviceapi.ExecRequest{Service: name, As: as, Args: args, Container: containerName}
		if len(args) == 1 { // a whole line in quotes
			r.Args, err = settingtext.Command(args[0])
		}
		if err != nil || len(args) == 0 {
			return &usageError{cmp.Or(err, errors.New("give the command after --"))}
		}
		out, err := a.execWithInput(ctx, r)
		if err != nil {
			return err
		}
		if out.IsCut && !a.jsonOutput {
			fmt.Fprintln(a.stderr, "The output is too long, so its beginning is missing.")
		}
		if err := a.printResult(out, func(w io.Writer) { io.WriteString(w, out.Text) }); err != nil || out.ExitCode == 0 {
			return err
		}
		return &api.Error{Code: "command-failed", Message: fmt.Sprintf("The command ended with exit code %d.", out.ExitCode)}
	})
	cmd.Long = cmd.Short + ". The command gets standard input, unless that is a terminal.\n" +
		"If the program is stopped or keeps failing, the command runs in its place, and its changes to the\nvolumes are saved."
	cmd.Flags().StringVar(&containerName, "container", "", "`NAME` of the container (by default the one that serves HTTP)")
	return cmd
}

func (a *app) serviceHistoryCommand() *cobra.Command {
	var r serviceapi.SnapshotListRequest
	cmd := managerCommand("history NAME", "List the snapshots of a hosted service", func(ctx context.Context, as string, args []string) error {
		r.Service, r.As = args[0], as
		return printResponse(ctx, a, serviceapi.ListSnapshots, r, func(w io.Writer, list []service.Snapshot) {
			table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
			defer table.Flush()
			fmt.Fprintln(table, "ID\tTIME\tIMAGE\tNOTE")
			for _, s := range list {
				note := cmp.Or(map[bool]string{true: "set aside"}[s.IsSetAside], map[bool]string{true: "last before a change"}[s.IsLastOfSettings])
				fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", s.ID, s.Time.Local().Format(time.DateTime), s.Image, note)
			}
		})
	})
	cmd.Flags().BoolVar(&r.WantsAll, "all", false, "list every snapshot instead of a selection")
	return cmd
}

func (a *app) serviceDownloadCommand() *cobra.Command {
	var r serviceapi.SnapshotRequest
	cmd := managerCommand("download NAME FILE", "Save the volumes of a hosted service as a new tar archive, or print it for the name -", func(ctx context.Context, as string, args []string) error {
		r.Service, r.As = args[0], as
		archive, err := serviceapi.DownloadServiceData.OpenBody(ctx, a.apiClient(), r)
		if err != nil {
			return err
		}
		defer archive.Close()
		if args[1] == "-" {
			_, err = io.Copy(a.stdout, a.activity.count(archive))
			return err
		}
		file, err := os.OpenFile(args[1], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return &usageError{err}
		}
		_, err = io.Copy(file, a.activity.count(archive))
		if err = cmp.Or(err, file.Sync(), file.Close()); err != nil {
			return errors.Join(fmt.Errorf("download %s: %w", args[1], err), os.Remove(args[1]))
		}
		return a.printSuccess("Saved the data of %s in %s.", args[0], args[1])
	})
	cmd.Flags().StringVar(&r.Snapshot, "snapshot", "", "`ID` of a snapshot (by default the newest)")
	return cmd
}

func (a *app) serviceHostingCommand() *cobra.Command {
	return &cobra.Command{Use: "hosting", Short: "List the hosted services, and what this box does for each", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		return printResponse(cmd.Context(), a, serviceapi.ListHosting, api.None{}, func(w io.Writer, list []service.HostingOverview) {
			if len(list) == 0 {
				fmt.Fprintln(w, "There are no hosted services. Install one with redhen service install.")
			}
			for _, h := range list {
				fmt.Fprintf(w, "%s: %s\n  %s, managed by %s, with %s of memory and %s for data\n", h.Name, h.Status, strings.Join(h.Images(), " and "),
					strings.Join(h.Managers, ", "), settingtext.FormatMiB(h.MemoryMiB), settingtext.FormatMiB(h.DiskMiB))
			}
		})
	}}
}

func (a *app) allowHosting(ctx context.Context, name string) error {
	err := serviceapi.AllowHosting.Run(ctx, a.apiClient(), serviceapi.AllowHostingRequest{Service: name})
	return a.printSuccessIfOK(err, "%s may run on this box. It uses your internet address, and shares the kernel with everybody's files. Undo this with redhen service withdraw.", name)
}

func (a *app) withdrawHosting(ctx context.Context, name string) error {
	err := serviceapi.WithdrawHosting.Run(ctx, a.apiClient(), serviceapi.WithdrawHostingRequest{Service: name})
	return a.printSuccessIfOK(err, "%s may not run on this box. Its data stays in the circle.", name)
}

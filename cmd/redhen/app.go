package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/install"
)

// app holds the input, the output and the global flags that all commands share.
type app struct {
	args           []string // the command line, without the program name
	stdin          io.Reader
	stdout, stderr io.Writer
	machineFS      fs.FS // the root directory, with /proc and /sys

	stateDir              string
	address, passwordFile string
	remote                *remoteBox // nil if the command uses the box on this machine
	jsonOutput            bool
	assumeYes             bool          // --yes was given
	isOldName             bool          // the command was called by a name from [movedCommands]
	activity              *activityLine // nil unless the command runs in a terminal
	commandStarted        bool          // the command line was parsed and a command began to run
}

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "redhen",
		Short:         "Store files on small servers in several houses, so that they survive a fire",
		SilenceErrors: true, SilenceUsage: true,
	}
	root.PersistentFlags().StringVar(&a.stateDir, "state", defaultStateDir(), "the `DIR` with the state of the box (or set REDHEN_STATE)")
	root.PersistentFlags().StringVar(&a.address, "address", "", "use the box on the network at `LOGIN@HOST`, such as anna@mill.local (or set REDHEN_ADDRESS)")
	root.PersistentFlags().StringVar(&a.passwordFile, "password-file", "", "read the password for --address from this `FILE` instead of standard input (or set REDHEN_PASSWORD_FILE)")
	root.PersistentFlags().BoolVar(&a.jsonOutput, "json", false, "print the result as JSON")
	a.addCommands(root)
	a.addOldNames(root)
	configureHelp(root)
	addVersionFlag(root)
	a.addRunAndUsageHooks(root)
	a.addCompletions(root)
	return root
}

// stdinHelpAnnotation returns the annotations that make a command's help say which secret it reads
// from standard input.
func stdinHelpAnnotation(description string) map[string]string {
	return map[string]string{"reads": description}
}

// addRunAndUsageHooks wraps cmd and its subcommands. Each command then selects its box, sets
// commandStarted when it runs, shows in a terminal that it is working, parses its numbers and
// durations with package userinput, and reports its usage line if it is given too many or too few
// arguments.
func (a *app) addRunAndUsageHooks(cmd *cobra.Command) {
	if run := cmd.RunE; run != nil {
		cmd.PreRunE = a.selectBox
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			a.commandStarted = true
			a.isOldName = hasOldName(cmd)
			a.announceImpliedBox()
			a.startActivity(cmd)
			defer a.activity.stop()
			err := run(cmd, args)
			a.suggestLogin(cmd, err)
			return err
		}
	}
	if args := cmd.Args; args != nil {
		cmd.Args = func(cmd *cobra.Command, given []string) error {
			if args(cmd, given) != nil {
				return &usageError{fmt.Errorf("usage: %s", cmd.UseLine())}
			}
			return nil
		}
	}
	cmd.Flags().VisitAll(useInputParsers)
	for _, sub := range cmd.Commands() {
		a.addRunAndUsageHooks(sub)
	}
}

// installedStateDir is the state directory of an installed box. Tests replace it.
var installedStateDir = install.StateDir

func defaultStateDir() string {
	if dir := os.Getenv("REDHEN_STATE"); dir != "" {
		return chooseStateDir(dir, os.Getenv("REDHEN_NEW_STATE"))
	}
	if _, err := os.ReadDir(installedStateDir); err == nil && os.Geteuid() == 0 {
		return installedStateDir // the directory used by the system service that "redhen install" sets up
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "redhen-state"
	}
	return filepath.Join(home, ".redhen")
}

// apiClient returns an API client for the box at the address, or else for the box that uses the state
// directory.
func (a *app) apiClient() *api.Client {
	if a.remote != nil {
		return a.remote.client
	}
	return api.NewClient(a.stateDir)
}

// webBaseURL returns the URL of the box's web UI as seen from this machine, or "" if the box has no
// web UI.
func (a *app) webBaseURL(ctx context.Context) string {
	if a.remote != nil {
		return a.remote.Origin.String()
	}
	box, err := boxapi.GetBox.Get(ctx, a.apiClient())
	if err != nil || box.WebAddress == "" {
		return ""
	}
	return strings.TrimSuffix(localWebURL(box.WebAddress), "/")
}

// printResult prints v as JSON if --json was given. Otherwise it prints what writeText writes.
func (a *app) printResult(v any, writeText func(w io.Writer)) error {
	if !a.jsonOutput {
		writeText(sanitizingWriter{a.stdout})
		return nil
	}
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("print result: %w", err)
	}
	_, err = fmt.Fprintf(a.stdout, "%s\n", b)
	return err
}

// printSuccess prints a message that says what a command has done.
func (a *app) printSuccess(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return a.printResult(map[string]string{"done": text}, func(w io.Writer) { fmt.Fprintln(w, text) })
}

// printSuccessIfOK returns err if it is not nil, and is otherwise like [app.printSuccess].
func (a *app) printSuccessIfOK(err error, format string, args ...any) error {
	if err != nil {
		return err
	}
	return a.printSuccess(format, args...)
}

// printResponse calls an operation and prints its response with [app.printResult].
func printResponse[In, Out any](ctx context.Context, a *app, op api.Op[In, Out], in In, writeText func(io.Writer, Out)) error {
	out, err := op.Call(ctx, a.apiClient(), in)
	if err != nil {
		return err
	}
	return a.printResult(out, func(w io.Writer) { writeText(w, out) })
}

// maxPasswordBytes limits the length of an input line that contains a password.
const maxPasswordBytes = 1 << 10

// readPassword reads a secret from standard input. The password for a box on the network comes first.
func (a *app) readPassword(prompt string) (string, error) {
	if err := a.readRemotePassword(); err != nil {
		return "", err
	}
	return a.readSecret(a.stdin, prompt)
}

// readSecret reads one line. On a terminal it shows the prompt and does not echo the input.
func (a *app) readSecret(from io.Reader, prompt string) (string, error) {
	if f, ok := from.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		fmt.Fprint(a.stderr, prompt+": ")
		b, err := term.ReadPassword(int(f.Fd()))
		fmt.Fprintln(a.stderr)
		if err != nil {
			return "", fmt.Errorf("read password: %w", err)
		}
		return string(b), nil
	}
	line, err := readLine(from)
	if err != nil && !errors.Is(err, io.EOF) || line == "" {
		return "", &usageError{fmt.Errorf("no password given: pass it as one line on standard input (%s)", prompt)}
	}
	return line, nil
}

// readLine reads one line and drops its ending. It does not read past the line, because data may
// follow it.
func readLine(r io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); len(line) < maxPasswordBytes; line = append(line, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil || b[0] == '\n' {
			return strings.TrimRight(string(line), "\r"), err
		}
	}
	return "", errors.New("the line is too long")
}

// usageError means that the command line is invalid.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// requireFlags returns a usage error if any of the named flags is empty, unless the address of a box
// on the network implies its value.
func requireFlags(cmd *cobra.Command, names ...string) error {
	for _, n := range names {
		switch f := cmd.Flags().Lookup(n); {
		case f.Value.String() != "":
		case f.Annotations[remoteDefault] != nil:
			f.Value.Set(f.Annotations[remoteDefault][0]) // a string flag accepts every value
		default:
			return &usageError{fmt.Errorf("--%s is required", n)}
		}
	}
	return nil
}

// exitCode returns 0 for success, 1 for a failure and 2 for a usage error.
func exitCode(err error) int {
	_, usage := errors.AsType[*usageError](err)
	switch {
	case err == nil:
		return 0
	case usage:
		return 2
	}
	return 1
}

// userMessage returns the text that is shown to the user for an error.
func userMessage(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Message
	}
	if _, ok := errors.AsType[*usageError](err); ok {
		problem, suggestions, _ := strings.Cut(err.Error(), "\n") // cobra appends "Did you mean this?" and a list
		command := "redhen"
		if unknown, ok := errors.AsType[*unknownCommandError](err); ok {
			command = unknown.parent.CommandPath()
		}
		return strings.TrimSpace(strings.TrimSuffix(problem, ".") + ". Nothing was changed. See " + command + " --help.\n" + suggestions)
	}
	if errors.Is(err, context.Canceled) {
		return "Interrupted. Work done so far is kept. Run the command again to continue."
	}
	return err.Error()
}

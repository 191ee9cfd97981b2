package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/rewind"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

// rewindCommand holds the arguments of "redhen rewind".
type rewindCommand struct {
	*app
	space             string
	request           rewind.Request
	isDryRun, dismiss bool
	reopenedKinds     []string
}

func (a *app) rewindCommand() *cobra.Command {
	c := &rewindCommand{app: a}
	cmd := &cobra.Command{
		Use: "rewind SPACE [TIME]", Short: "Return files, an album or a folder to an earlier time", Args: cobra.MinimumNArgs(1),
		Long: "Return a space, or one folder in it, to its state at a time in the last 30 days. The command shows\n" +
			"what would change and asks for confirmation. It deletes nothing permanently, and prints how to\n" +
			"undo it. Run it again if it was interrupted. Without TIME, it lists the recent bursts of changes.\n\n" +
			"Access that was withdrawn stays withdrawn unless --reopen names its kind: deleted (from a shared\n" +
			"place), moved (out of one), hidden (photos) or rights (to calendars and address books).\n\n" +
			"SPACE is a username, or the name or title of an album. TIME is an age such as 2h, a local time\n" +
			"such as \"yesterday 14:00\" or \"2026-12-28 14:02\", or is in RFC 3339 format.",
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd.Context(), args[0], args[1:]) },
	}
	cmd.Flags().StringVar(&c.request.Path, "path", "/", "rewind only this folder")
	cmd.Flags().BoolVar(&c.request.IncludesCalendars, "calendars", false, "also rewind calendars and contacts")
	cmd.Flags().StringVar((*string)(&c.request.Device), "device", "", "undo only the changes of the device with this name or ID")
	cmd.Flags().StringSliceVar(&c.reopenedKinds, "reopen", nil, "also undo these kinds of withdrawn access")
	cmd.Flags().BoolVar(&c.isDryRun, "dry-run", false, "only show what would change")
	cmd.Flags().BoolVar(&c.assumeYes, "yes", false, "start without asking")
	cmd.Flags().BoolVar(&c.dismiss, "dismiss", false, "dismiss the notice about a burst of changes")
	return a.withOwnLogin(cmd, c.isOnlyTime)
}

// isOnlyTime reports whether args are a time without a space. An album may have a date as its title, so
// a known space takes precedence.
func (c *rewindCommand) isOnlyTime(cmd *cobra.Command, args []string) bool {
	if _, err := rewind.ParseTime(strings.Join(args, " "), time.Now()); err != nil {
		return false
	}
	if c.assumeYes && len(args) > 1 {
		// A script may name an album that no longer exists, and nobody would see the preview.
		if _, err := rewind.ParseTime(strings.Join(args[1:], " "), time.Now()); err == nil {
			return false
		}
	}
	all, err := fileapi.ListSpaces.Get(cmd.Context(), c.apiClient())
	if err != nil {
		return false // selectSpace reports a lasting error
	}
	name := strings.TrimSpace(args[0])
	return !slices.ContainsFunc(all, func(sp fileapi.Space) bool {
		return strings.EqualFold(sp.Name, name) || strings.EqualFold(sp.Title, name)
	})
}

func (c *rewindCommand) run(ctx context.Context, space string, timeWords []string) (err error) {
	if len(timeWords) > 0 {
		if c.request.To, err = rewind.ParseTime(strings.Join(timeWords, " "), time.Now()); err != nil {
			return &usageError{err}
		}
	}
	for _, kind := range c.reopenedKinds {
		if !slices.Contains(rewind.WithdrawalKinds(), kind) {
			return &usageError{fmt.Errorf("--reopen takes %s", strings.Join(rewind.WithdrawalKinds(), ", "))}
		}
	}
	c.request.Reopen = rewind.SelectWithdrawals(c.reopenedKinds)
	if c.dismiss && (len(timeWords) > 0 || c.isDryRun) {
		return &usageError{errors.New("--dismiss takes neither a time nor --dry-run")}
	}
	switch err := c.selectSpace(ctx, space); {
	case err != nil:
		return err
	case c.dismiss:
		err := fileapi.DismissBursts.Run(ctx, c.apiClient(), fileapi.SpaceRequest{Space: c.space})
		return c.printSuccessIfOK(err, "Dismissed the notice. No file was changed.")
	case len(timeWords) == 0:
		return c.listBursts(ctx)
	}
	preview, err := fileapi.PreviewRewind.Call(ctx, c.apiClient(), fileapi.RewindRequest{Space: c.space, Request: c.request})
	if err != nil {
		return err
	}
	if c.isDryRun || !preview.HasChanges {
		return c.printResult(preview, func(w io.Writer) { printRewindPreview(w, preview) })
	}
	if !c.jsonOutput && !c.assumeYes {
		fmt.Fprintf(sanitizingWriter{c.stderr}, "This rewinds the space %q.\n", space)
	}
	if !c.jsonOutput {
		printRewindPreview(sanitizingWriter{c.stderr}, preview)
	}
	if !c.assumeYes && (c.jsonOutput || !c.askToContinue()) {
		return &api.Error{Code: "not-agreed", Message: "Nothing was changed. Confirm at the prompt, or add --yes."}
	}
	return c.apply(ctx, preview.Request)
}

// selectSpace finds the space that has the given name or, failing that, the given title.
func (c *rewindCommand) selectSpace(ctx context.Context, name string) error {
	all, err := fileapi.ListSpaces.Get(ctx, c.apiClient())
	if err != nil {
		return err
	}
	name = strings.TrimSpace(name)
	var titled, known []string
	for _, sp := range all {
		if strings.EqualFold(sp.Name, name) {
			c.space = sp.Name
			return nil
		}
		if sp.Title == "" {
			known = append(known, sp.Name)
		} else if known = append(known, fmt.Sprintf("%s (%s)", sp.Name, sp.Title)); strings.EqualFold(sp.Title, name) {
			titled = append(titled, sp.Name)
		}
	}
	if len(titled) != 1 {
		return &usageError{fmt.Errorf("specify one of these spaces, or use redhen bucket rollback for a bucket: %s", strings.Join(known, ", "))}
	}
	c.space = titled[0]
	return nil
}

func (c *rewindCommand) listBursts(ctx context.Context) error {
	return printResponse(ctx, c.app, fileapi.ListBursts, fileapi.PathRequest{Space: c.space, Path: c.request.Path}, func(w io.Writer, bursts []rewind.Burst) {
		if len(bursts) == 0 {
			fmt.Fprintln(w, "No file was overwritten, renamed or deleted in the last 30 days.")
			return
		}
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		defer table.Flush()
		fmt.Fprintln(table, "START\tFILES\tKIND\tTO UNDO IT AND ALL LATER CHANGES")
		for _, b := range bursts {
			kind, undo := "changes", c.request
			undo.Device = ""
			if undo.To = b.Before(); b.IsRewind {
				kind = "rewind"
			}
			fmt.Fprintf(table, "%s\t%d\t%s\t%s\n", b.Start.Local().Format(time.DateTime), b.FileCount, kind, c.commandFor(undo))
		}
		c.printDeviceChoices(table, bursts)
	})
}

// printDeviceChoices prints the commands that undo only the changes of each burst's device.
func (c *rewindCommand) printDeviceChoices(table io.Writer, bursts []rewind.Burst) {
	bursts = slices.DeleteFunc(slices.Clone(bursts), func(b rewind.Burst) bool { return b.Device.ID == "" || b.IsRewind })
	if len(bursts) > 0 {
		fmt.Fprintln(table, "\nSTART\tFILES\tFROM\tTO UNDO ONLY THE CHANGES OF THAT DEVICE")
	}
	for _, b := range bursts {
		undo := c.request
		undo.To, undo.Device = b.Before(), b.Device.ID
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\n", b.Start.Local().Format(time.DateTime), b.FileCount, b.Device.Label(i18n.English()), c.commandFor(undo))
	}
}

// commandFor returns the command line that makes a request.
func (c *rewindCommand) commandFor(r rewind.Request) string {
	line := c.program() + " rewind " + c.space + " " + r.To.Local().Format(time.RFC3339Nano)
	if strings.Trim(r.Path, "/") != "" {
		line += " --path " + shellQuote(r.Path)
	}
	if r.IncludesCalendars {
		line += " --calendars"
	}
	if r.Device != "" {
		line += " --device " + shellQuote(string(r.Device))
	}
	if kinds := r.ReopenedKinds(); len(kinds) > 0 {
		line += " --reopen " + strings.Join(kinds, ",")
	}
	return line
}

func (c *rewindCommand) apply(ctx context.Context, r rewind.Request) error {
	last := time.Now()
	final, err := fileapi.Rewind.Call(ctx, c.apiClient(), fileapi.RewindRequest{Space: c.space, Request: r}, func(p fileapi.RewindProgress) {
		if !c.jsonOutput && time.Since(last) >= importProgressInterval {
			last = time.Now()
			fmt.Fprintf(c.stderr, "%d of %d changes made.\n", p.DoneCount, p.TotalCount)
		}
	})
	if err != nil {
		if !c.jsonOutput {
			fmt.Fprintf(sanitizingWriter{c.stderr}, "The rewind is incomplete. To continue it, run: %s\n", c.commandFor(r))
		}
		return err
	}
	result := *final.Result
	return c.printResult(result, func(w io.Writer) {
		fmt.Fprintf(w, "Went back to %s.\n", r.To.Local().Format(time.DateTime))
		printRewindLines(w, result.Exceptions(i18n.English(), time.Local))
		printWithdrawals(w, result.Preview)
		if result.HasChanges {
			fmt.Fprintf(w, "To undo this, run:\n\n    %s\n", c.commandFor(result.Undo))
		}
	})
}

func printRewindPreview(w io.Writer, p rewind.Preview) {
	if to := p.Request.To.Local().Format(time.DateTime + " MST"); p.HasChanges {
		fmt.Fprintf(w, "Going back to %s has these effects:\n", to)
	} else {
		fmt.Fprintf(w, "Going back to %s would change nothing.\n", to)
	}
	printRewindLines(w, append(p.Changes(i18n.English()), p.Exceptions(i18n.English(), time.Local)...))
	tr := i18n.English()
	if p.Device.ID != "" {
		fmt.Fprintln(w, tr.Translate("rewind.only", "device", p.Device.Label(tr)))
	}
	printRewindSection(w, tr.Translate("rewind.loss.devices"), p.DeviceLosses(tr))
	printRewindSection(w, tr.Translate("rewind.loss.people"), p.PeopleLosses(tr))
	printWithdrawals(w, p)
	if p.OmitsCalendars {
		fmt.Fprintln(w, "Calendars and contacts stay as they are, unless you add --calendars.")
	}
}

func printWithdrawals(w io.Writer, p rewind.Preview) {
	for _, withdrawal := range p.Withdrawals(i18n.English()) {
		printRewindSection(w, "Unless you add --reopen "+withdrawal.Kind, withdrawal.Lines)
	}
}

func printRewindSection(w io.Writer, heading string, lines []rewind.Line) {
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s:\n", heading)
		printRewindLines(w, lines)
	}
}

func printRewindLines(w io.Writer, lines []rewind.Line) {
	for _, l := range lines {
		fmt.Fprintln(w, l.Text)
		for _, path := range l.Paths {
			fmt.Fprintln(w, "    "+path)
		}
		if l.More != "" {
			fmt.Fprintln(w, "    "+l.More)
		}
	}
}

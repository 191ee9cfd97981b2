package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	bring "redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

func (a *app) importCommand() *cobra.Command {
	i := &importer{app: a, w: i18n.English()}
	var undo string
	cmd := &cobra.Command{
		Use: "import DIR|ZIP...", Short: "Bring in the photos of a disk, a Google Takeout or an iCloud export",
		Long: "Bring the photos and films of folders and zips into somebody's files, by year and month. Name all parts of an export together, or their folder.\n" +
			"It first says what it found, and asks. What is there already is passed over, so the same command goes on where it was broken off.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 0) == (undo == "") {
				return &usageError{errors.New("name a folder or zips, or else an import to --undo")}
			}
			if err := i.choose(cmd.Context()); err != nil {
				return err
			}
			if undo != "" {
				return i.undo(cmd.Context(), bring.ID(undo))
			}
			return i.run(cmd.Context(), args)
		},
	}
	cmd.Flags().StringVar(&i.space, "for", "", "login name of the person whose photos they are; needed where the circle has several")
	cmd.Flags().BoolVar(&i.yes, "yes", false, "do not ask before it begins")
	cmd.Flags().StringVar(&undo, "undo", "", "remove what came with the import of this name")
	return cmd
}

// importer reads photos on this machine and sends them to the box, which may see no disks.
type importer struct {
	*app
	w     *i18n.Words
	space string
	yes   bool
	to    api.Photos
}

// choose finds out whose photos they are.
func (i *importer) choose(ctx context.Context) error {
	all, err := i.box().Spaces(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, sp := range all {
		if !sp.Site {
			names = append(names, sp.Name)
		}
	}
	if i.space = strings.ToLower(i.space); i.space == "" && len(names) == 1 {
		i.space = names[0]
	}
	if !slices.Contains(names, i.space) {
		return &usageError{fmt.Errorf("say with --for whose photos they are; the circle has: %s", i.w.List(names))}
	}
	i.to = i.box().Photos(i.space)
	return nil
}

// sources returns the paths of what was named, and what to call them together.
func sources(args []string) (paths []string, title string, err error) {
	for _, arg := range args {
		p, err := filepath.Abs(arg)
		if err == nil {
			_, err = os.Stat(p)
		}
		if err != nil {
			return nil, "", &usageError{fmt.Errorf("%s cannot be read: %w", arg, cmp.Or(errors.Unwrap(err), err))}
		}
		paths = append(paths, p)
	}
	slices.Sort(paths)
	return slices.Compact(paths), bring.Title(filepath.Base(paths[0])), nil
}

// stays returns what reports whether the paths are still what they are now: an unplugged disk leaves an empty folder.
func stays(paths []string) func() bool {
	before := make([]os.FileInfo, len(paths))
	for n, p := range paths {
		before[n], _ = os.Stat(p) // nil is like nothing
	}
	return func() bool {
		for n, p := range paths {
			if now, err := os.Stat(p); err != nil || !os.SameFile(before[n], now) {
				return false
			}
		}
		return true
	}
}

func (i *importer) run(ctx context.Context, args []string) error {
	paths, title, err := sources(args)
	if err != nil {
		return err
	}
	there, err := i.to.Destination(ctx)
	if err != nil {
		return err
	}
	cfg := bring.Config{Source: sourcefs.Folder("/"), Names: paths, There: stays(paths), Store: i.to}
	cfg.Tell = i.now(func(t bring.Tally, _ time.Duration) string { return bring.Counted(i.w, "bring.looked", t.Seen) })
	plan, err := bring.Look(ctx, cfg)
	if err != nil {
		return i.trouble(err, bring.Tally{})
	}
	if err := i.ask(plan); err != nil {
		return err
	}
	cfg.Tell = i.now(i.far(plan.Tally))
	err = plan.Copy(ctx, cfg)
	last, done := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // what came can be undone, however it ended
	defer done()
	report, unwritten := plan.Report(last, i.to, cmp.Or(i18n.Named(there.Language), i.w), title)
	if err = cmp.Or(err, unwritten); err != nil {
		return i.trouble(err, plan.Tally)
	}
	return i.end(ctx, plan, report)
}

// ask says what was found, and returns nil for a yes.
func (i *importer) ask(plan *bring.Plan) error {
	said := strings.Join(append([]string{plan.Found(i.w)}, plan.Before(i.w)...), "\n")
	if plan.Photos+plan.Films == 0 {
		return &api.Error{Code: "import", Sentence: said + i.unread(plan)}
	}
	fmt.Fprintln(printable{i.err}, said)
	if i.yes || !plan.Work() {
		return nil
	}
	fmt.Fprintf(printable{i.err}, "Bring them in for %s? Type yes: ", i.space)
	line, _ := bufio.NewReader(io.LimitReader(i.stdin, maxPassword)).ReadString('\n') // no line is no yes
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line))) {
		return &api.Error{Code: "import", Sentence: "Nothing was brought in. To have it done, type yes, or add --yes."}
	}
	return nil
}

// tellEvery is how often it is said how far an import is.
const tellEvery = 5 * time.Second

// now returns what prints a line from time to time.
func (i *importer) now(line func(t bring.Tally, took time.Duration) string) func(bring.Tally) {
	begun := time.Now()
	last := begun
	return func(t bring.Tally) {
		if time.Since(last) >= tellEvery {
			last = time.Now()
			fmt.Fprintln(printable{i.err}, line(t, last.Sub(begun)))
		}
	}
}

func (i *importer) far(first bring.Tally) func(bring.Tally, time.Duration) string {
	return func(t bring.Tally, took time.Duration) string {
		if rest, ok := t.Rest(first, took); ok {
			return t.Far(i.w) + " " + bring.Ready(i.w, time.Now(), rest)
		}
		return t.Far(i.w)
	}
}

// trouble puts into words why an import did not end.
func (i *importer) trouble(err error, t bring.Tally) error {
	const again = " Then run the same command again: it goes on."
	switch {
	case errors.Is(err, space.ErrFull):
		return &api.Error{Code: api.CodeFull, Sentence: fmt.Sprintf("%s The rest does not fit. Make %s of room on the box.%s", t.Far(i.w), i.w.Bytes(t.Lacks), again)}
	case errors.Is(err, bring.ErrGone):
		return &api.Error{Code: "import", Sentence: "What was being read is not there any more. What came stays. Plug the disk in." + again}
	case errors.Is(err, bring.ErrTooMany):
		return &api.Error{Code: "import", Sentence: bring.Counted(i.w, "bring.too-many", bring.MaxPhotos)}
	}
	return err
}

// end says what became of all, and last what could not be read.
func (i *importer) end(ctx context.Context, plan *bring.Plan, report string) error {
	r, err := i.box().Status(ctx)
	lines := append(plan.After(i.w), "The report is "+report[1:]+".")
	if plan.Came > 0 {
		lines = append(lines, fmt.Sprintf("To take it back: redhen import --for %s --undo %s", i.space, plan.ID))
	}
	safe := err == nil && bring.Safe(r, i.space)
	said := strings.Join(append(lines, plan.Erasing(i.w, safe)), "\n")
	if plan.Unread > 0 {
		return &api.Error{Code: "import", Sentence: said + i.unread(plan)}
	}
	switch {
	case safe || plan.Partial():
	case err == nil && bring.Alone(r):
		said += " " + i.w.Say("bring.step.alone")
	default:
		said += " redhen status says when."
	}
	return i.show(struct {
		bring.Tally
		Report string `json:"report"`
		Safe   bool   `json:"safe"`
	}{plan.Tally, report, safe}, func(w io.Writer) { fmt.Fprintln(w, said) })
}

func (i *importer) unread(plan *bring.Plan) string {
	if plan.Unread == 0 {
		return ""
	}
	lines := []string{"\n" + i.w.Say("bring.report.unread")}
	for _, m := range plan.UnreadNames {
		lines = append(lines, m.Say(i.w))
	}
	return strings.Join(lines, "\n  ")
}

func (i *importer) undo(ctx context.Context, id bring.ID) error {
	known, err := i.to.Imports(ctx)
	if err != nil {
		return err
	}
	done, err := i.to.Undo(ctx, id)
	if err != nil {
		return err
	}
	if done == (bring.Undone{}) && !slices.ContainsFunc(known, func(k api.Import) bool { return k.ID == id }) {
		said := fmt.Sprintf("Nothing of %s came with an import of that name. Nothing was changed.", i.space)
		for _, k := range known {
			said += fmt.Sprintf("\n  %s  %s", k.ID, k.Report[1:])
		}
		return &api.Error{Code: "import", Sentence: said}
	}
	return i.done("%s", strings.Join(done.Say(i.w), " "))
}

package main

import (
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

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/feature/imports/importapi"
	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/files/sourcefs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
)

func (a *app) importCommand() *cobra.Command {
	i := &photoImporter{app: a, translator: i18n.English()}
	var undo string
	cmd := &cobra.Command{
		Use: "import DIR|ZIP...", Short: "Import photos from a disk, Google Takeout or iCloud",
		Long: "Import the photos and videos from folders and ZIP files into a person's files, sorted by year\n" +
			"and month. Name all parts of an export together, or their folder. The command first shows what\n" +
			"it found and asks for confirmation. It skips files that already exist, so running it again\n" +
			"resumes an interrupted import. For other kinds of files, use redhen account upload.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 0) == (undo == "") {
				return &usageError{errors.New("specify a folder or ZIP files, or an import to --undo")}
			}
			if err := i.selectSpace(cmd.Context()); err != nil {
				return err
			}
			if undo != "" {
				return i.undo(cmd.Context(), importer.ID(undo))
			}
			return i.run(cmd.Context(), args)
		},
	}
	cmd.Flags().StringVar(&i.targetSpace, "as", "", "`LOGIN` of the photos' owner; required at the box if the circle has several accounts")
	cmd.Flags().BoolVar(&i.assumeYes, "yes", false, "start without asking")
	cmd.Flags().StringVar(&undo, "undo", "", "remove the files that the import with this name added")
	cmd.Flags().BoolVar(&i.isDryRun, "dry-run", false, "only show what would be imported")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "undo")
	return cmd
}

// photoImporter reads photos on this machine and sends them to the box, which may have no access to
// the local disks.
type photoImporter struct {
	*app
	translator  *i18n.Translator
	targetSpace string
	isDryRun    bool
	photoStore  importapi.ImportClient
}

// selectSpace determines the user whose space receives the photos.
func (i *photoImporter) selectSpace(ctx context.Context) error {
	all, err := fileapi.ListSpaces.Get(ctx, i.apiClient())
	if err != nil {
		return err
	}
	var names []string
	for _, sp := range all {
		if !sp.IsSite {
			names = append(names, sp.Name)
		}
	}
	if i.targetSpace == "" && i.remote != nil {
		i.targetSpace = i.remote.Login
	}
	if i.targetSpace = strings.ToLower(i.targetSpace); i.targetSpace == "" && len(names) == 1 {
		i.targetSpace = names[0]
	}
	if !slices.Contains(names, i.targetSpace) {
		return &usageError{fmt.Errorf("specify the photos' owner with --as; the accounts are: %s", i.translator.JoinList(names))}
	}
	i.photoStore = importapi.ImportClient{Client: i.apiClient(), Space: i.targetSpace}
	return nil
}

// resolveImportSources returns the absolute paths of the arguments, and a title for the import as a
// whole.
func resolveImportSources(args []string) (paths []string, title string, err error) {
	for _, arg := range args {
		p, err := filepath.Abs(arg)
		if err == nil {
			_, err = os.Stat(p)
		}
		if err != nil {
			return nil, "", &usageError{fmt.Errorf("cannot read %s: %w", arg, cmp.Or(errors.Unwrap(err), err))}
		}
		paths = append(paths, p)
	}
	slices.Sort(paths)
	return slices.Compact(paths), importer.SourceTitle(filepath.Base(paths[0])), nil
}

// sourcesPresentFunc returns a function that reports whether the paths still refer to the same
// files as now. Checking that they exist is not enough, because an unplugged disk leaves an empty
// mount point.
func sourcesPresentFunc(paths []string) func() bool {
	before := make([]os.FileInfo, len(paths))
	for n, p := range paths {
		before[n], _ = os.Stat(p) // on error the info is nil, which matches no file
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

func (i *photoImporter) run(ctx context.Context, args []string) error {
	paths, title, err := resolveImportSources(args)
	if err != nil {
		return err
	}
	if !i.isDryRun { // a saved login would otherwise ask only after a long scan
		if err := i.readRemotePassword(); err != nil {
			return err
		}
	}
	destination, err := importapi.GetImportTarget.Call(ctx, i.apiClient(), fileapi.SpaceRequest{Space: i.photoStore.Space})
	if err != nil {
		return err
	}
	cfg := importer.Config{Source: sourcefs.LocalDir("/"), SourcePaths: paths, IsSourcePresent: sourcesPresentFunc(paths), DestinationStore: i.photoStore, CannotHide: !destination.CanHide}
	cfg.OnProgress = i.throttledProgress(func(t importer.Stats, _ time.Duration) string {
		return importer.TranslateCount(i.translator, "import.looked", t.ScannedCount)
	})
	plan, err := importer.Scan(ctx, cfg)
	if err != nil {
		return i.explainError(err, importer.Stats{})
	}
	if i.isDryRun {
		return i.printResult(plan.Stats, func(w io.Writer) {
			fmt.Fprintf(w, "%s%s\nNothing was imported.\n", i.describePlan(plan), i.describeUnreadable(plan))
		})
	}
	if err := i.confirmPlan(plan); err != nil {
		return err
	}
	cfg.OnProgress = i.throttledProgress(i.copyProgressFormatter(plan.Stats))
	err = plan.Copy(ctx, cfg)
	reportCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // save the report even after cancellation, so the import can be undone
	defer cancel()
	report, reportErr := plan.SaveReport(reportCtx, i.photoStore, cmp.Or(i18n.ForLanguage(destination.Language), i.translator), title)
	if err = cmp.Or(err, reportErr); err != nil {
		return i.explainError(err, plan.Stats)
	}
	return i.printSummary(ctx, plan, report)
}

// describePlan says what the scan found.
func (i *photoImporter) describePlan(plan *importer.Plan) string {
	return strings.Join(append([]string{plan.ContentsMessage(i.translator)}, plan.PreviewMessages(i.translator)...), "\n")
}

// confirmPlan prints what the scan found and asks for confirmation. It returns nil if the import
// may go ahead.
func (i *photoImporter) confirmPlan(plan *importer.Plan) error {
	text := i.describePlan(plan)
	if plan.PhotoCount+plan.VideoCount+plan.WithheldCount == 0 {
		return &api.Error{Code: "import", Message: text + i.describeUnreadable(plan)}
	}
	fmt.Fprintln(sanitizingWriter{i.stderr}, text)
	if i.assumeYes || !plan.HasWork() {
		return nil
	}
	fmt.Fprintf(sanitizingWriter{i.stderr}, "Import them for %s? Type yes to continue: ", i.targetSpace)
	line, _ := i.readAnswer() // a read error counts as no
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line))) {
		return &api.Error{Code: "import", Message: "Nothing was imported. Type yes at the prompt, or add --yes."}
	}
	return nil
}

// importProgressInterval is how often the progress of an import is printed.
const importProgressInterval = 5 * time.Second

// throttledProgress returns a progress callback that prints a line at most once per
// importProgressInterval.
func (i *photoImporter) throttledProgress(line func(t importer.Stats, elapsed time.Duration) string) func(importer.Stats) {
	start := time.Now()
	last := start
	return func(t importer.Stats) {
		if time.Since(last) >= importProgressInterval {
			last = time.Now()
			fmt.Fprintln(sanitizingWriter{i.stderr}, line(t, last.Sub(start)))
		}
	}
}

// copyProgressFormatter returns a function that formats the progress of copying, with an estimate
// of the remaining time if there is one. The estimate is based on the progress made since the
// statistics initial were taken.
func (i *photoImporter) copyProgressFormatter(initial importer.Stats) func(importer.Stats, time.Duration) string {
	return func(t importer.Stats, elapsed time.Duration) string {
		if remaining, ok := t.EstimateRemaining(initial, elapsed); ok {
			return t.ProgressMessage(i.translator) + " " + importer.FinishTimeMessage(i.translator, time.Now(), remaining)
		}
		return t.ProgressMessage(i.translator)
	}
}

// explainError converts the error that stopped an import into a message for the user.
func (i *photoImporter) explainError(err error, t importer.Stats) error {
	const again = " Then run the same command again to resume."
	switch {
	case errors.Is(err, space.ErrFull):
		return &api.Error{Code: importapi.CodeDiskFull, Message: fmt.Sprintf("%s There is not enough space for the rest. Free up %s on the box.%s", t.ProgressMessage(i.translator), i.translator.FormatBytes(t.ShortfallBytes), again)}
	case errors.Is(err, importer.ErrSourceGone):
		return &api.Error{Code: "import", Message: "The source is no longer available. Files already imported are kept. Reconnect the disk." + again}
	case errors.Is(err, importer.ErrTooManyPhotos):
		return &api.Error{Code: "import", Message: importer.TranslateCount(i.translator, "import.too-many", importer.MaxPhotosPerImport)}
	}
	return err
}

// printSummary prints the result of the import. The files that could not be read come last, as an
// error.
func (i *photoImporter) printSummary(ctx context.Context, plan *importer.Plan, report string) error {
	r, err := boxapi.GetStatus.Get(ctx, i.apiClient())
	lines := append(plan.ResultMessages(i.translator), "Report: "+report[1:]+".")
	if plan.ImportedCount > 0 {
		lines = append(lines, fmt.Sprintf("To undo: %s import --as %s --undo %s", i.program(), i.targetSpace, plan.ImportID))
	}
	safe := err == nil && importer.IsSpaceReplicated(r, i.targetSpace)
	text := strings.Join(append(lines, plan.SourceEraseAdvice(i.translator, safe)), "\n")
	switch {
	case safe || plan.HasOmissions():
	case err == nil && importer.IsSingleHouse(r):
		text += " " + i.translator.Translate("import.step.alone")
	default:
		text += " Check the progress with redhen status."
	}
	result := struct {
		importer.Stats
		Report        string   `json:"report"`
		Safe          bool     `json:"safe"`
		WithheldPaths []string `json:"withheldFiles,omitempty"`
		Warnings      []string `json:"warnings,omitempty"`
	}{plan.Stats, report, safe && !plan.HasOmissions(), plan.WithheldPaths, plan.Warnings(i.translator)}
	if plan.UnreadableCount > 0 {
		return cmp.Or[error](i.printResult(result, func(io.Writer) {}), &api.Error{Code: "import", Message: text + i.describeUnreadable(plan)})
	}
	return i.printResult(result, func(w io.Writer) { fmt.Fprintln(w, text) })
}

func (i *photoImporter) describeUnreadable(plan *importer.Plan) string {
	if plan.UnreadableCount == 0 {
		return ""
	}
	lines := []string{"\n" + i.translator.Translate("import.report.unread")}
	for _, m := range plan.UnreadableFiles {
		lines = append(lines, m.Describe(i.translator))
	}
	return strings.Join(lines, "\n  ")
}

func (i *photoImporter) undo(ctx context.Context, id importer.ID) error {
	known, err := importapi.ListImports.Call(ctx, i.apiClient(), fileapi.SpaceRequest{Space: i.photoStore.Space})
	if err != nil {
		return err
	}
	result, err := importapi.UndoImport.Call(ctx, i.apiClient(), importapi.UndoImportRequest{Space: i.photoStore.Space, ID: id})
	if err != nil {
		return err
	}
	if result == (importer.UndoResult{}) && !slices.ContainsFunc(known, func(k importapi.PastImport) bool { return k.ID == id }) {
		text := fmt.Sprintf("%s has no files from an import with that name. Nothing was changed.", i.targetSpace)
		for _, k := range known {
			text += fmt.Sprintf("\n  %s  %s", k.ID, k.ReportPath[1:])
		}
		return &api.Error{Code: "import", Message: text}
	}
	return i.printSuccess("%s", strings.Join(result.Describe(i.translator), " "))
}

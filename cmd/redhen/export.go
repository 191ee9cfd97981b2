package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
)

func (a *app) exportCommand() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "export SPACE DIR", Short: "Copy files, an album, a website or a bucket to a plain folder", Args: cobra.ExactArgs(2),
		Long: "Export a person's files, an album, a website, a bucket or a service's data to DIR, which must be\n" +
			"new or empty. SPACE is a username, or the name or title of one of the others.\n" +
			"Without SPACE, DIR must begin with ./ or /.",
		RunE: func(cmd *cobra.Command, args []string) error {
			var newDirs []string // the folders that the export creates, innermost first
			for dir := filepath.Clean(args[1]); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
				if _, err := os.Lstat(dir); errors.Is(err, os.ErrNotExist) {
					newDirs = append(newDirs, dir)
				}
			}
			e, err := newSpaceExporter(a.apiClient(), args[0], args[1])
			if err != nil {
				return err
			}
			defer e.root.Close()
			if all {
				e.tree = fileapi.AccountTree(e.client, args[0])
			}
			e.progress = a.newProgressLine()
			err = e.exportAll(cmd.Context())
			e.progress.clear()
			if err != nil {
				if apiErr, ok := errors.AsType[*api.Error](err); ok && a.remote == nil && apiErr.Code == api.CodeBoxNotRunning {
					apiErr.Message += "\nTo export from a dead box's disk, do not start a box on that disk. Run one on a copy without network access: " +
						`see "Get files from a dead box" in the manual (/help/operator/export at any box).`
				} else if a.remote != nil && isNotFound(err) {
					apiErr.Message = fmt.Sprintf("Cannot export %q. Over the network, you can export only what is yours or is shared with you. Check the name. Nothing was exported.", args[0])
				}
				for _, dir := range newDirs {
					os.Remove(dir) // fails, as intended, if an interrupted export has written files
				}
				return err
			}
			var hints string
			if !all {
				hints = e.finish(cmd.Context(), args[1])
			}
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			text := e.summary(args[1], "the circle's files are unchanged. Keep this export, and export again later to another folder.")
			if len(e.missingReportLines) > 0 {
				return &api.Error{Code: "export", Message: text}
			}
			text += hints + "\n" + i18n.English().Translate("export.omitted")
			if !all {
				text += "\nTo export all of a person's albums, calendars, sites, buckets, set-aside objects and object metadata too, run: redhen export LOGIN DIR --all"
			}
			return a.printSuccess("%s", text)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "export everything of the person whose username is SPACE")
	return a.withOwnLogin(cmd, isOnlyPath)
}

// isOnlyPath reports whether args is one argument that is written as a path. A bare word could be the
// name of an album or a person, after which the user forgot the folder.
func isOnlyPath(_ *cobra.Command, args []string) bool {
	if len(args) != 1 {
		return false
	}
	return filepath.IsAbs(args[0]) || args[0] == "." || strings.HasPrefix(args[0], "./") || strings.HasPrefix(args[0], "../")
}

// exportFinishers add files to the export of one kind of space. Each returns a sentence about what
// it has added to the directory dir, or "" if the space is of another kind.
var exportFinishers = []func(e *spaceExporter, ctx context.Context, dir string) string{
	(*spaceExporter).finishSite,
}

// finish runs the exportFinishers, and returns their sentences, each after a line break.
func (e *spaceExporter) finish(ctx context.Context, dir string) (hints string) {
	for _, finish := range exportFinishers {
		if hint := finish(e, ctx, dir); hint != "" {
			hints += "\n" + hint
		}
	}
	return hints
}

// treeReader reads the tree of an export. [fileapi.TreeClient] implements it.
type treeReader interface {
	List(ctx context.Context, path string) ([]fileapi.FileEntry, error)
	Download(ctx context.Context, path string, sidecar bool, w io.Writer) error
}

// spaceExporter writes one space into one local directory. It never writes outside that directory,
// whatever the file names are.
type spaceExporter struct {
	client                                 *api.Client
	spaceName                              string
	tree                                   treeReader
	root                                   *os.Root
	numFiles, numFolders                   int
	retrier                                zipstream.Retrier
	tempFileName                           string              // temporary name of a file until it is complete
	tooDeepFolders                         []fileapi.FileEntry // folders to export at the top level because their path would be too long
	renamedReportLines, missingReportLines []string            // lines for the final summary, one per renamed or missing file or folder

	journal  *extractJournal // nil unless the export can resume
	progress *progressLine   // nil if exportAll shows no progress
	hasEnded bool            // every entry has been tried
}

func newSpaceExporter(client *api.Client, space, dir string) (*spaceExporter, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, &usageError{err}
	}
	existing, err := os.ReadDir(dir)
	if err != nil {
		return nil, &usageError{err}
	}
	if len(existing) > 0 {
		return nil, &usageError{fmt.Errorf("%s is not empty: choose a new folder", dir)}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, &usageError{err}
	}
	return &spaceExporter{client: client, spaceName: space, tree: fileapi.SpaceTree(client, space), root: root, tempFileName: "unfinished-" + rand.Text()[:8] + ".part"}, nil
}

// maxExportPathLen limits the length of a folder's path, in bytes. Programs cannot open a path of
// more than 4,096 bytes.
const maxExportPathLen = 3500

// exportDir is a local directory that is being written, with the names that are taken in it.
type exportDir struct {
	path string
	zipstream.NameAllocator
}

// exportAll copies every file and folder of the space to the local directory. Entries that cannot
// be read or written are skipped and recorded for the summary. It fails only if it cannot start or
// if ctx is done.
func (e *spaceExporter) exportAll(ctx context.Context) error {
	if err := fileapi.ListSpaces.Run(ctx, e.client, api.None{}); err != nil { // fails without retries
		return err
	}
	list, err := e.listWithRetry(ctx, "/")
	if isNotFound(err) && e.tree == fileapi.SpaceTree(e.client, e.spaceName) {
		list, err = e.switchToTitle(ctx, err)
	}
	if err != nil {
		return err
	}
	if e.progress != nil {
		e.tree = &progressTree{treeReader: e.tree, line: e.progress, exporter: e}
	}
	return e.exportTopLevel(ctx, list)
}

// exportTopLevel exports the entries of the tree's root, and everything below them.
func (e *spaceExporter) exportTopLevel(ctx context.Context, list []fileapi.FileEntry) error {
	top := &exportDir{path: "."}
	e.exportEntries(ctx, list, top)
	for len(e.tooDeepFolders) > 0 {
		list, e.tooDeepFolders = e.tooDeepFolders, nil
		e.exportEntries(ctx, list, top)
	}
	return ctx.Err()
}

// switchToTitle makes e export the album, shared folder or site whose title the user gave instead of
// a space name, and lists its top level. It returns notFound if there is none.
func (e *spaceExporter) switchToTitle(ctx context.Context, notFound error) ([]fileapi.FileEntry, error) {
	spaces, err := fileapi.ListSpaces.Get(ctx, e.client)
	var choices []string
	for _, sp := range spaces {
		if sp.Title == "" || collation.FoldTyped(sp.Title) != collation.FoldTyped(e.spaceName) {
			continue
		}
		if _, err := fileapi.SpaceTree(e.client, sp.Name).List(ctx, "/"); !isNotFound(err) { // a deleted album is still listed
			choices = append(choices, fmt.Sprintf("%s (owner: %s)", sp.Name, sp.OwnerLogin))
		}
	}
	if len(choices) == 0 {
		return nil, cmp.Or(err, notFound)
	} else if len(choices) > 1 {
		return nil, &usageError{fmt.Errorf("several spaces have the title %q: export one of %s", e.spaceName, strings.Join(choices, ", "))}
	}
	e.spaceName, _, _ = strings.Cut(choices[0], " ")
	e.tree = fileapi.SpaceTree(e.client, e.spaceName)
	return e.listWithRetry(ctx, "/")
}

// exportEntries exports the entries of one folder, and records those that fail.
func (e *spaceExporter) exportEntries(ctx context.Context, list []fileapi.FileEntry, into *exportDir) {
	for _, f := range list {
		into.Reserve(cmp.Or(f.SaveAs, f.Name))
	}
	for _, f := range list {
		var err error
		switch {
		case ctx.Err() != nil:
			return
		case !f.IsDir:
			err = e.exportFile(ctx, f, into)
		case len(into.path)+len(f.Name) > maxExportPathLen:
			e.tooDeepFolders = append(e.tooDeepFolders, f)
		default:
			err = e.exportFolder(ctx, f, into)
		}
		if err != nil {
			e.recordMissing(f, err)
		}
	}
}

// exportFolder exports a folder of the space recursively.
func (e *spaceExporter) exportFolder(ctx context.Context, f fileapi.FileEntry, into *exportDir) error {
	list, err := e.listWithRetry(ctx, f.Path)
	if err != nil {
		return err
	}
	at, err := e.createWithUsableName(f, into, func(at string) error { return e.root.Mkdir(at, 0o755) })
	if err == nil {
		e.numFolders++
		e.exportEntries(ctx, list, &exportDir{path: at})
	}
	return err
}

func (e *spaceExporter) listWithRetry(ctx context.Context, dir string) (list []fileapi.FileEntry, err error) {
	e.retrier.Do(ctx, func() bool {
		list, err = e.tree.List(ctx, dir)
		return isRetryable(err)
	})
	return list, err
}

// exportFile exports a file and its sidecar. Each gets its final name only when it is complete.
func (e *spaceExporter) exportFile(ctx context.Context, f fileapi.FileEntry, into *exportDir) error {
	defer e.root.Remove(e.tempFileName) // after a success the file was already renamed
	isReused := e.journal.reuse(f.Path)
	if !isReused {
		if err := e.downloadToTempFile(ctx, f, false); err != nil {
			return err
		}
	}
	at, err := e.createWithUsableName(f, into, func(at string) error { return e.root.Rename(e.tempFileName, at) })
	if err != nil {
		return err
	}
	if !isReused {
		e.journal.record(f.Path, at)
	}
	if e.numFiles++; f.HasSidecar {
		if err = e.downloadToTempFile(ctx, f, true); err == nil {
			err = e.root.Rename(e.tempFileName, at+photometa.SidecarSuffix)
		}
		if err != nil {
			e.recordMissing(fileapi.FileEntry{Path: f.Path + photometa.SidecarSuffix}, err)
		}
	}
	return nil
}

func (e *spaceExporter) downloadToTempFile(ctx context.Context, f fileapi.FileEntry, sidecar bool) (err error) {
	e.retrier.Do(ctx, func() bool {
		var out *os.File
		if out, err = e.root.Create(e.tempFileName); err == nil {
			err = errors.Join(e.tree.Download(ctx, f.Path, sidecar, out), out.Close())
		}
		return isRetryable(err)
	})
	e.root.Chtimes(e.tempFileName, f.ModTime, f.ModTime) // ignore the error: the content matters more than the timestamps
	return err
}

// createWithUsableName creates the local file or folder for f in the directory into by calling
// create, and returns the path that it used. It first tries f's own name. If the disk rejects that
// name or treats it as an existing one, it tries a sanitised name, and then a short ASCII name.
func (e *spaceExporter) createWithUsableName(f fileapi.FileEntry, into *exportDir, create func(at string) error) (at string, err error) {
	own, suffix := cmp.Or(f.SaveAs, f.Name), map[bool]string{true: photometa.SidecarSuffix}[f.HasSidecar]
	for try, name := range []string{own, own, zipstream.ASCIIName(own)} {
		if try > 0 {
			name = into.Allocate(into.ReservePair(name, suffix))
		}
		at, err = filepath.Join(into.path, name), syscall.EEXIST
		isOwnFolder := e.journal.vacate(at) && f.IsDir
		e.journal.vacate(at + suffix)
		_, sidecarErr := e.root.Lstat(at + suffix)
		if _, statErr := e.root.Lstat(at); statErr != nil && (suffix == "" || errors.Is(sidecarErr, os.ErrNotExist)) {
			err = create(at)
		} else if isOwnFolder {
			err = nil
		}
		if err == nil {
			e.journal.claim(at, at+suffix)
			break
		}
	}
	if movedToTop := into.path == "." && path.Dir(path.Clean(f.Path)) != "/"; err == nil && (movedToTop || filepath.Base(at) != f.Name) {
		e.renamedReportLines = append(e.renamedReportLines, fmt.Sprintf("%s was saved as %s", collation.DisplayName(f.Path), at))
	}
	return at, err
}

// isRetryable reports whether repeating the request may succeed.
func isRetryable(err error) bool {
	apiErr, ok := errors.AsType[*api.Error](err)
	return ok && apiErr.Status != http.StatusUnauthorized && apiErr.Status != http.StatusForbidden && !isNotFound(err) && apiErr.Message != space.ExplainError(space.ErrContentLost).String()
}

func isNotFound(err error) bool {
	apiErr, ok := errors.AsType[*api.Error](err)
	return ok && apiErr.Message == space.ExplainError(space.ErrNotFound).String()
}

// recordMissing records an entry that could not be exported, with the error message of the box or
// of the local disk.
func (e *spaceExporter) recordMissing(f fileapi.FileEntry, err error) {
	name, reason := collation.DisplayName(f.Path), err.Error()
	if f.IsDir {
		name = strings.TrimSuffix(name, "/") + "/ and its contents"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		reason = fmt.Sprintf("Cannot write to this disk (%v). Free up space or choose another disk.", errno)
	}
	e.missingReportLines = append(e.missingReportLines, name+": "+reason)
}

// report describes what was written. The entries that are missing come last.
func (e *spaceExporter) report(dir string) string {
	text := fmt.Sprintf("Exported %s in %s to %s.", pluralize(e.numFiles, "file"), pluralize(e.numFolders, "folder"), dir)
	if len(e.renamedReportLines) > 0 {
		text += "\nRenamed because the original name cannot be used here:\n  " + strings.Join(e.renamedReportLines, "\n  ")
	}
	if len(e.missingReportLines) > 0 {
		text += "\nMissing:\n  " + strings.Join(e.missingReportLines, "\n  ")
	}
	return text
}

// summary returns the report, followed by advice if entries are missing.
func (e *spaceExporter) summary(dir, advice string) string {
	text := e.report(dir)
	if len(e.missingReportLines) > 0 {
		text += fmt.Sprintf("\nThe export is incomplete: %d missing, listed above. The exported files are intact, and %s", len(e.missingReportLines), advice)
	}
	return text
}

// pluralize returns n followed by the word, with an "s" added unless n is 1.
func pluralize(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return fmt.Sprintf("%d %ss", n, word)
}

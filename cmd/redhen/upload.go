package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/audience"
	"redhen/appliance/frontend/api"
)

// maxParallelUploads is the number of files that are sent at once. Each waits for other houses.
const maxParallelUploads = 4

var (
	errFileChanged = errors.New("the file changed during the upload")
	errNotAFile    = errors.New("it is neither a file nor a folder")
)

func (a *app) uploadCommand() *cobra.Command {
	u := &uploader{app: a}
	var folder string
	cmd := &cobra.Command{
		Use: "upload FILE|DIR...", Short: "Upload documents and folders to a person's files", Args: cobra.MinimumNArgs(1),
		Long: "Upload files, and folders with everything in them, to a person's files. To sort photos by date,\n" +
			"use redhen import instead.\n\n" +
			"Nothing is replaced. If a different file has the same name, the new one gets a number, and the\n" +
			"command names it. Files that are already there are skipped, so running the command again resumes\n" +
			"it. Symbolic links and special files inside a folder are left out and named. The command continues\n" +
			"after a file that fails, and then exits with 1.",
		RunE: func(cmd *cobra.Command, args []string) error { return u.run(cmd.Context(), args, folder) },
	}
	cmd.Flags().StringVar(&u.login, "as", "", "`LOGIN` of the account that gets the files; required at the box if the circle has several")
	cmd.Flags().StringVar(&folder, "to", "/", "the `FOLDER` in that person's files; it is created if necessary")
	return cmd
}

// uploader sends files and folders of this machine to a person's files.
type uploader struct {
	*app
	login   string
	sending *errgroup.Group
	report  uploadReport
}

// uploadSource is a file or a folder on this machine.
type uploadSource struct {
	path, name string
	kind       fs.FileMode
}

func (u *uploader) run(ctx context.Context, args []string, folder string) error {
	sources, err := findUploadSources(args)
	if err != nil {
		return &usageError{err}
	}
	target, err := fileapi.CreateFolder.Call(ctx, u.apiClient(), fileapi.CreateFolderRequest{As: u.login, Path: folder})
	if err != nil {
		return err
	}
	u.report.Login, u.report.Folder = target.Login, target.Path
	u.sending, ctx = errgroup.WithContext(ctx)
	u.sending.SetLimit(maxParallelUploads)
	err = u.sendAll(ctx, sources, target.Path)
	stopErr := cmp.Or(u.sending.Wait(), err) // the failure of a file cancels the walk
	u.report.finish(stopErr == nil)
	return cmp.Or(u.printResult(&u.report, u.report.writeText), stopErr, u.report.failureError())
}

// findUploadSources checks the arguments. It follows the symbolic links among them.
func findUploadSources(args []string) (sources []uploadSource, _ error) {
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err == nil && !info.IsDir() && !info.Mode().IsRegular() {
			err = errNotAFile
		}
		absolute, absErr := filepath.Abs(arg) // "." has a name, too
		if err = cmp.Or(err, absErr); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", arg, cmp.Or(errors.Unwrap(err), err))
		}
		sources = append(sources, uploadSource{arg, filepath.Base(absolute), info.Mode()})
	}
	return sources, nil
}

// sendAll starts the uploads of sources into a folder of the box. It creates folders one at a time.
func (u *uploader) sendAll(ctx context.Context, sources []uploadSource, folder string) error {
	for _, source := range sources {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case source.kind.IsDir():
			if err := u.continueAfter(source, u.sendFolder(ctx, source, folder)); err != nil {
				return err
			}
		case source.kind.IsRegular():
			u.sending.Go(func() error { return u.continueAfter(source, u.sendFile(ctx, source, folder)) })
		default:
			u.report.addLeftOut(source.path)
		}
	}
	return nil
}

func (u *uploader) sendFolder(ctx context.Context, source uploadSource, parent string) error {
	entries, err := os.ReadDir(source.path)
	if err != nil {
		return err
	}
	wanted := path.Join(parent, source.name)
	folder, err := fileapi.CreateFolder.Call(ctx, u.apiClient(), fileapi.CreateFolderRequest{As: u.login, Path: wanted})
	if err != nil {
		return err
	}
	u.report.addFolder(source.path, wanted, folder.Path)
	var sources []uploadSource
	for _, e := range entries {
		// filepath.Join would drop a ".." that follows a symbolic link in an argument.
		child := strings.TrimSuffix(source.path, string(filepath.Separator)) + string(filepath.Separator) + e.Name()
		entry := uploadSource{child, e.Name(), e.Type()}
		if !entry.kind.IsRegular() || !strings.EqualFold(entry.name, audience.NoMediaName) {
			sources = append(sources, entry)
			continue
		}
		// A partner would see the photos that arrive before this file.
		if err := u.sendFile(ctx, entry, folder.Path); err != nil {
			return err
		}
	}
	return u.sendAll(ctx, sources, folder.Path)
}

// sendFile reads a file twice. The fingerprint from the first pass lets the box skip a file that it
// has, and refuse one that changes in between.
func (u *uploader) sendFile(ctx context.Context, source uploadSource, folder string) error {
	file, err := os.Open(source.path)
	if err != nil {
		return err
	}
	defer file.Close()
	before, err := file.Stat()
	if err != nil {
		return err
	}
	request := fileapi.UploadFileRequest{As: u.login, Folder: folder, Name: source.name, ModTime: before.ModTime().UnixMilli()}
	if request.Fingerprint, request.Size, err = fileapi.ReadFingerprint(ctx, file); err != nil {
		return err
	}
	request.Content = u.activity.count(io.NewSectionReader(file, 0, request.Size))
	stored, err := fileapi.UploadFile.Call(ctx, u.apiClient(), request)
	if hasChanged(file, before) { // even a version that the box has accepted may be half written
		return errFileChanged
	}
	if err == nil {
		u.report.addFile(source.path, path.Join(folder, source.name), request.Size, stored)
	}
	return err
}

func hasChanged(file *os.File, before fs.FileInfo) bool {
	now, err := file.Stat()
	return err != nil || now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime())
}

// continueAfter records an error that concerns only one source. It returns any other error, such as a
// broken connection, which stops the upload.
func (u *uploader) continueAfter(source uploadSource, err error) error {
	refusal, isRefusal := errors.AsType[*api.Error](err)
	local, isLocal := errors.AsType[*fs.PathError](err)
	switch {
	case isRefusal && refusal.Code == api.CodeFileError:
		u.report.addFailure(source.path, refusal.Message)
	case isLocal:
		u.report.addFailure(source.path, fmt.Sprintf("Cannot read this on this computer: %v.", local.Err))
	case errors.Is(err, errFileChanged):
		u.report.addFailure(source.path, "This changed while it was being uploaded. Close the program that writes to it.")
	default:
		return err
	}
	return nil
}

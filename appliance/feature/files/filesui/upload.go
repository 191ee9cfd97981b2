package filesui

import (
	"errors"
	"io"
	"path"
	"strings"

	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/earlyack"
	"redhen/appliance/frontend/page"
)

// These constants limit how many files of one upload are remembered, and how many messages about
// individual files are shown.
const (
	maxRememberedFiles = 10_000
	maxUploadMessages  = 100
)

// uploadSummary collects the outcome of the files of one upload.
type uploadSummary struct {
	newFileCount        int // number of new files
	duplicateCount      int // number of files that already existed with the same content
	minCopies           int // the smallest number of houses that store one of the files
	lastFileName        string
	files               []space.Info
	newPaths            map[string]bool     // the set of paths of the files of this upload
	renamedFiles        []space.WriteResult // files that got another name because theirs was taken
	messages            []string
	omittedMessageCount int // messages beyond maxUploadMessages
	hasFailures         bool
	isStorageFull       bool // some file failed for lack of space
}

// handleFormUpload stores the files of a multipart form in a folder, as they arrive.
func (p pathRequest) handleFormUpload() error {
	if err := p.fs.CheckFreeSpace(p.R.Context(), p.R.ContentLength); err != nil {
		return err
	}
	body := &countingBody{p.R.Body, p.R.ContentLength}
	p.R.Body = body
	mr, err := p.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrFormTooLarge, err)
	}
	var u uploadSummary
	ctx, batch, folders := earlyack.Context(p.R), p.uploadManager.NewBatch(), p.fs.NewFolderCreator()
	part, err := mr.NextPart()
	for ; err == nil; part, err = mr.NextPart() {
		if part.FileName() != "" {
			batch.Add(ctx, p.newFormFileUpload(&u, part.FileName(), folders), space.WithSizeHint(integrity.VerifyPart(part), body.remaining))
		}
	}
	if batch.Wait(); !errors.Is(err, io.EOF) {
		u.addFailure(p, "", errors.Join(space.ErrUploadTruncated, err))
	}
	if p.uploadTarget != nil {
		return p.respondViaTarget(&u)
	}
	if u.isEmpty() {
		f := p.NewForm()
		f.AddError("files", "required.files")
		return p.renderFolderPage(f)
	}
	return p.redirectToFolder(p.path, u.flashMessage(p))
}

// countingBody is a request body that counts the bytes still to be read. The count serves as a size
// hint for the files in a multipart form, which have no lengths of their own.
type countingBody struct {
	io.ReadCloser
	remaining int64
}

// Read reads from the body and updates the count of remaining bytes.
func (b *countingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.remaining -= int64(n)
	return n, err
}

// newFormFileUpload returns the destination of a file in a form, with a callback that records the
// outcome in u.
func (p pathRequest) newFormFileUpload(u *uploadSummary, filename string, folders *space.FolderCreator) upload.BatchFile {
	name := path.Base(space.SanitizePath(strings.ReplaceAll(filename, `\`, "/")))
	store := p.newUploadStore(space.Join(p.path, name), folders)
	return upload.BatchFile{Name: name, Store: store, OnResult: func(a space.WriteResult, err error) {
		if err == nil {
			u.addFile(p, a)
			return
		}
		if p.R.Context().Err() == nil && !errors.Is(err, space.ErrBadName) {
			p.Logger.Info("upload failed", "err", err)
		}
		u.addFailure(p, name, err)
	}}
}

// isEmpty reports whether no file was sent.
func (u *uploadSummary) isEmpty() bool { return u.newFileCount+u.duplicateCount == 0 && !u.hasFailures }

// addFile records a file that was stored or that already existed.
func (u *uploadSummary) addFile(p pathRequest, a space.WriteResult) {
	remembered := len(u.files) < maxRememberedFiles
	if u.lastFileName = a.Info.Name; remembered {
		u.files = append(u.files, a.Info)
	}
	if a.SameContentExisted {
		u.duplicateCount++
	} else if u.newFileCount++; u.newFileCount == 1 || a.DurableCopyCount < u.minCopies {
		u.minCopies = a.DurableCopyCount
	}
	if !remembered {
		u.renamedFiles = nil // too many files to track, so do not offer to replace existing files: one of them might be from this same upload
		return
	}
	if u.newPaths == nil {
		u.newPaths = map[string]bool{}
	}
	u.newPaths[a.Info.Path] = true
	switch {
	case a.IsConflictCopy:
		u.addMessage(p.Translate("beside", "name", a.Info.Name))
	case a.RequestedPath != "":
		u.renamedFiles = append(u.renamedFiles, a)
	}
}

func (u *uploadSummary) addFailure(p pathRequest, name string, err error) {
	u.hasFailures = true
	u.isStorageFull = u.isStorageFull || space.IsOutOfSpace(err)
	if name == "" {
		name = p.Translate("upload.rest")
	}
	u.addMessage(p.Translate("upload.failed", "name", name, "why", space.ExplainErrorIn(p.Translator, err).String()))
}

func (u *uploadSummary) addMessage(line string) {
	if len(u.messages) < maxUploadMessages {
		u.messages = append(u.messages, line)
	} else {
		u.omittedMessageCount++
	}
}

func (u *uploadSummary) flashMessage(p pathRequest) page.Flash {
	n := page.Flash{IsError: u.hasFailures, Text: p.Translate("upload.done", "n", u.newFileCount, "name", u.lastFileName)}
	switch {
	case u.newFileCount == 0 && u.duplicateCount == 0:
		n.Text = p.Translate("upload.none")
	case u.newFileCount == 0:
		n.Text = p.Translate("upload.same", "n", u.duplicateCount, "name", u.lastFileName)
	case p.uploadTarget == nil || !p.uploadTarget.ShowsBackupStatus:
		p.addBackupStatus(&n, u.minCopies)
	}
	if u.newFileCount > 0 && u.duplicateCount > 0 {
		n.Details = append(n.Details, p.Translate("upload.same.too", "n", u.duplicateCount))
	}
	if u.isStorageFull {
		n.Link, n.LinkText = "/storage", p.Translate("home.do.room")
	}
	if p.uploadTarget == nil { // offer to replace files of the same name only if the user chose the destination folder
		u.offerReplace(p, &n)
	}
	if n.Details = append(n.Details, u.messages...); u.omittedMessageCount > 0 {
		n.Details = append(n.Details, p.Translate("upload.failed.more", "n", u.omittedMessageCount))
	}
	return n
}

// offerReplace handles uploaded files that were stored under another name because their own was
// taken. It adds a line about them to the flash message n, and a button that replaces the existing
// files with them. Files of the same upload never replace each other.
func (u *uploadSummary) offerReplace(p pathRequest, n *page.Flash) {
	times := map[string]int{}
	for _, a := range u.renamedFiles {
		times[a.RequestedPath]++
	}
	var newPaths, oldPaths []string
	name, omitted := "", 0
	for _, a := range u.renamedFiles {
		if len(oldPaths) == maxReplacedFiles {
			omitted++
		} else if p.canReplace(a.RequestedPath) && !u.newPaths[a.RequestedPath] && times[a.RequestedPath] == 1 {
			newPaths, oldPaths = append(newPaths, a.Info.Path[1:]), append(oldPaths, a.RequestedPath[1:])
			name = a.Info.Name
		}
	}
	if len(oldPaths) == 0 {
		return
	}
	n.Details = append(n.Details, p.Translate("upload.beside", "n", len(oldPaths)+omitted, "old", path.Base(oldPaths[0]), "name", name))
	if note := p.describeReadersOfOldFiles(oldPaths); note != "" {
		n.Details = append(n.Details, note)
	}
	if omitted > 0 {
		n.Details = append(n.Details, p.Translate("list.replace", "n", len(oldPaths)))
	}
	n.SetUndo(p.urlFor("/files", p.path)+"?do=replace", p.Translate("upload.replace", "n", len(oldPaths)), "new", strings.Join(newPaths, pathListSeparator), "old", strings.Join(oldPaths, pathListSeparator))
}

// canReplace reports whether the user may change the file at path.
func (p pathRequest) canReplace(path string) bool {
	if p.canManage() {
		return true
	}
	info, err := p.fs.Stat(p.R.Context(), path)
	return err == nil && p.fs.CanModify(info.Author)
}

const (
	// pathListSeparator separates the paths in a form field. No cleaned path contains it.
	pathListSeparator = "//"
	// maxReplacedFiles is the maximum number of files that one form can replace.
	maxReplacedFiles = 100
)

// handleReplace replaces existing files with uploaded files that were stored under other names
// because those files were in the way. The previous content remains as an older version.
func (p pathRequest) handleReplace(f *page.Form) error {
	newPaths, oldPaths := strings.Split(f.Get("new"), pathListSeparator), strings.Split(f.Get("old"), pathListSeparator)
	if len(newPaths) != len(oldPaths) || len(oldPaths) > maxReplacedFiles {
		return space.ErrNotFound
	}
	var t bulkResult
	for i := range newPaths {
		info, a, err := p.replaceFile("/"+newPaths[i], "/"+oldPaths[i])
		t.add(p, info, a, err)
	}
	return p.redirectToFolder(p.path, p.bulkResultMessage(t, p.Translate("file-action.replace", "n", len(t.succeededNames), "name", t.firstName())))
}

func (p pathRequest) replaceFile(from, to string) (info space.Info, a space.WriteResult, err error) {
	_, info.Name = space.Split(from)
	for _, at := range []string{from, to} {
		existing, err := p.fs.Stat(p.R.Context(), at)
		if err != nil {
			return info, a, err
		}
		if existing.IsDir {
			return info, a, space.ErrIsDirectory
		}
	}
	if err := p.checkIncoming(p, from, to); err != nil {
		return info, a, err
	}
	if a, err = p.fs.Copy(p.R.Context(), from, to, space.CopyOptions{Overwrite: true}); err == nil {
		_, err = p.fs.Remove(p.R.Context(), from, space.WriteOptions{})
	}
	return info, a, err
}

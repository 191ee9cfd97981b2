package filesui

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/storage/manifest"
)

// UploadTarget lets the pages of other packages accept uploads the way these pages do, as one form
// or as resumable uploads, while choosing the destination folders themselves. The files go to the
// user's own space, or to the space that {space} in the route names.
type UploadTarget struct {
	// ChooseFolder returns the folder for a file whose content has been stored. The folder is
	// created if it does not exist. The argument modified is the file's own modification time, or
	// zero if that is unknown.
	ChooseFolder func(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) string
	// ThumbnailUploadURL returns the URL to which the browser's upload script may send a thumbnail
	// of the file name, once the upload with the given ID has finished. It returns an empty string
	// if no thumbnail is wanted.
	ThumbnailUploadURL func(name, id string) string
	// Respond responds to the request with the outcome of the upload.
	Respond func(q *page.Request, a UploadResult) error
	// ShowsBackupStatus is true if the page that shows the outcome has a live backup status. The
	// message then says nothing about the backup, because it could soon contradict that status.
	ShowsBackupStatus bool
}

// UploadResult is the outcome of the files of one upload.
type UploadResult struct {
	// Files lists the uploaded files, including those that already existed. It may be incomplete,
	// because the box remembers only a limited number of files per upload.
	Files []space.Info
	// NewFileCount is the number of files that did not exist before.
	NewFileCount int
	// Message is the translated summary. It is zero if nothing was sent.
	Message page.Flash
}

// ReceiveFormUpload stores the files of a multipart form.
func (p *Pages) ReceiveFormUpload(q *page.Request, target *UploadTarget) error {
	req, err := p.resolveUploadTarget(q, target)
	if err != nil {
		return err
	}
	return req.handleFormUpload()
}

// BeginUpload starts a resumable upload, or receives a request that carries many small files. The
// route pattern must end in {path...}, which is the name of the file, preceded by the folders that
// it was in on the sender's device.
func (p *Pages) BeginUpload(q *page.Request, target *UploadTarget) error {
	q.R.SetPathValue("path", space.SanitizePath(q.R.PathValue("path")))
	req, err := p.resolveUploadTarget(q, target)
	switch {
	case err != nil:
		return req.drainAndReject(err)
	case q.R.URL.Query().Get("bundle") != "":
		return req.receiveUploadBundle(q.R.URL.Query().Get("bundle"))
	case q.R.FormValue("folder") != "":
		return req.writeFolderResponse((&url.URL{Path: q.R.URL.Path}).EscapedPath())
	}
	return req.beginFileUpload()
}

// FinishUploads handles the form with which the browser's upload script reports that its uploads
// have finished.
func (p *Pages) FinishUploads(q *page.Request, target *UploadTarget) error {
	req, err := p.resolveUploadTarget(q, target)
	if err != nil {
		return err
	}
	return req.handleUploadsFinished()
}

// UploadedFile returns the file that the current user's upload with the given ID has produced. It
// returns [space.ErrNotFound] until the upload has finished.
func (p *Pages) UploadedFile(q *page.Request, id string) (space.Info, error) {
	files := (&pageRequest{p, q}).completedUploads(id)
	if len(files) != 1 {
		return space.Info{}, space.ErrNotFound
	}
	return files[0].Info, nil
}

// SendZip sends files of the named space as the archive NAME.zip.
func (p *Pages) SendZip(q *page.Request, fs *space.FS, spaceName, name string, infos []space.Info) error {
	return pathRequest{pageRequest: &pageRequest{p, q}, fs: fs, spaceName: spaceName}.streamZip(name, infos)
}

func (p *Pages) resolveUploadTarget(q *page.Request, target *UploadTarget) (pathRequest, error) {
	q.R.SetPathValue("space", cmp.Or(q.R.PathValue("space"), q.UserSession.LoginName))
	req, err := (&pageRequest{p, q}).resolvePath()
	req.uploadTarget = target
	return req, err
}

// respondViaTarget responds with the outcome of an upload that a page of another package accepted,
// by calling that page's [UploadTarget.Respond] function.
func (p pathRequest) respondViaTarget(u *uploadSummary) error {
	a := UploadResult{Files: u.files, NewFileCount: u.newFileCount}
	if !u.isEmpty() {
		a.Message = u.flashMessage(p)
	}
	p.listingCache.invalidate()
	return p.uploadTarget.Respond(p.Request, a)
}

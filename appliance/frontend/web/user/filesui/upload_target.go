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

// UploadTarget lets other pages take uploads into a person's own space, or the {space} of their address,
// as these pages do, in one form or in pieces, and decide themselves into which folders they go.
type UploadTarget struct {
	// ChooseFolder returns that of a file whose bytes are here; it is made if it is missing.
	// modified is the file's own time, zero when it is not known.
	ChooseFolder func(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) string
	// ThumbnailUploadURL returns where the script may offer a picture of an upload when it is over; empty: none is wanted.
	ThumbnailUploadURL func(name, id string) string
	// Respond answers with what became of the files.
	Respond func(q *page.Request, a UploadResult) error
}

// UploadResult is what became of the files of one upload.
type UploadResult struct {
	// Files are those that are known by name, new or not.
	Files []space.Info
	// NewCount counts those that were not here before.
	NewCount int
	// Message says all that in words; it is zero when nothing was sent.
	Message page.Flash
}

// ReceiveFormUpload takes a form with files.
func (p *Pages) ReceiveFormUpload(q *page.Request, target *UploadTarget) error {
	req, err := p.resolveUploadTarget(q, target)
	if err != nil {
		return err
	}
	return req.handleFormUpload()
}

// BeginUpload begins an upload in pieces, or takes a bundle. The pattern of its address ends in {path...}: the name
// of the file, below the folders that it had at its sender.
func (p *Pages) BeginUpload(q *page.Request, target *UploadTarget) error {
	q.R.SetPathValue("path", space.SanitizePath(q.R.PathValue("path")))
	req, err := p.resolveUploadTarget(q, target)
	switch {
	case err != nil:
		return req.drainAndReject(err)
	case q.R.URL.Query().Get("bundle") != "":
		return req.receiveBundle(q.R.URL.Query().Get("bundle"))
	case q.R.FormValue("folder") != "":
		return req.writeFolderResponse((&url.URL{Path: q.R.URL.Path}).EscapedPath())
	}
	return req.beginFileUpload()
}

// FinishUploads takes the form by which the script says that its uploads are over.
func (p *Pages) FinishUploads(q *page.Request, target *UploadTarget) error {
	req, err := p.resolveUploadTarget(q, target)
	if err != nil {
		return err
	}
	return req.handleUploadsFinished()
}

// UploadedFile returns the file that an upload of whoever asks has become; space.ErrNotFound before that.
func (p *Pages) UploadedFile(q *page.Request, id string) (space.Info, error) {
	files := (&pageRequest{p, q}).completedUploads(id)
	if len(files) != 1 {
		return space.Info{}, space.ErrNotFound
	}
	return files[0].Info, nil
}

// SendZip sends files of a space as NAME.zip.
func (p *Pages) SendZip(q *page.Request, fs *space.FS, name string, infos []space.Info) error {
	return pathRequest{pageRequest: &pageRequest{p, q}, fs: fs}.streamZip(name, infos)
}

func (p *Pages) resolveUploadTarget(q *page.Request, target *UploadTarget) (pathRequest, error) {
	q.R.SetPathValue("space", cmp.Or(q.R.PathValue("space"), q.User.LoginName))
	req, err := (&pageRequest{p, q}).resolvePath()
	req.uploadTarget = target
	return req, err
}

// respondViaTarget answers with what became of an upload.
func (p pathRequest) respondViaTarget(u *uploadSummary) error {
	a := UploadResult{Files: u.files, NewCount: u.newCount}
	if !u.isEmpty() {
		a.Message = u.flashMessage(p)
	}
	p.listings.clear()
	return p.uploadTarget.Respond(p.Request, a)
}

package filesui

import (
	"errors"
	"net/url"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
)

// A member sees a shared file as a shared folder with one entry. The pages skip that folder.

// redirectToSharedFile answers a request for the folder of a shared file.
func (p pathRequest) redirectToSharedFile() error {
	file, err := p.fs.SingleFile(p.R.Context())
	if err != nil {
		return err
	}
	to := url.URL{RawQuery: p.R.URL.RawQuery}
	p.Redirect(p.urlFor("/files", file.Path) + to.String())
	return nil
}

// IconKindOf returns the icon of a shared folder or a shared file.
func IconKindOf(a album.Album) string {
	if !a.IsSharedFile() {
		return "folder"
	}
	kind, _ := filetype.FromName(a.Title)
	return string(kind.Category)
}

// addSharing says on the page of a shared file whose it is, and leads back to the member's files.
func (p pathRequest) addSharing(body *fileBody) {
	if !p.fs.IsSingleFile() {
		return
	}
	body.Breadcrumbs[0] = breadcrumb{p.Translate("files.title"), "/files"}
	body.SharedBy = &sharingLine{p.Translate("album.whose", "name", p.userNames()[p.album.OwnerID]), membersURL(*p.album)}
}

// handleNewVersion replaces the content of a file with the one file of a multipart form.
func (p pathRequest) handleNewVersion() error {
	form, err := p.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrFormTooLarge, err)
	}
	part, err := form.NextPart()
	for err == nil && part.FileName() == "" {
		part, err = form.NextPart()
	}
	if err != nil {
		p.RedirectFlash(p.urlFor("/files", p.path), page.Flash{IsError: true, Text: p.Translate("required.files")})
		return nil
	}
	if _, err := p.fs.Stat(p.R.Context(), p.path); err != nil {
		return err
	}
	result, err := p.fs.Put(p.R.Context(), p.path, integrity.VerifyPart(part), space.PutOptions{})
	if err != nil {
		return err
	}
	p.clearCaches()
	done := page.Flash{Text: p.Translate("shared-file.uploaded")}
	if result.IsConflictCopy {
		done = page.Flash{IsError: true, Text: p.Translate("shared-file.conflict")}
	}
	p.RedirectFlash(p.urlFor("/files", p.path), done)
	return nil
}

package photosui

import (
	"context"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/storage/manifest"
)

// isShareTargetRequest reports whether the user has sent r from another app's share menu. Such a
// request has no origin. The browser marks it with "Sec-Fetch-Site: none", which no web page can
// cause (W3C Fetch Metadata Request Headers, "Directly User-Initiated Requests").
func isShareTargetRequest(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return r.URL.EscapedPath() == page.ShareTargetPath && r.Header.Get("Sec-Fetch-Site") == "none" && (origin == "" || origin == "null")
}

// handleShareTarget stores the files that another app has shared. Photos and videos go where "Add
// photos" puts them, and other files go to the top of Files. No file is replaced.
func (p *Pages) handleShareTarget(q *page.Request) error {
	target := newPhotoUploadTarget(q)
	choosePhotoFolder := target.ChooseFolder
	target.ChooseFolder = func(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) string {
		if photometa.IsPhotoOrVideo(name) {
			return choosePhotoFolder(ctx, fs, name, c, modified)
		}
		return "/"
	}
	target.Respond = func(q *page.Request, a filesui.UploadResult) error {
		if !slices.ContainsFunc(a.Files, func(info space.Info) bool { return !photometa.IsPhotoOrVideo(info.Name) }) {
			return reportUploads(q, a)
		}
		q.RedirectFlash("/files/"+q.UserSession.LoginName, a.Message)
		return nil
	}
	return p.FilePages.ReceiveFormUpload(q, target)
}

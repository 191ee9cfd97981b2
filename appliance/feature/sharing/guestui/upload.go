package guestui

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
	"redhen/provision/stall"
)

// uploadResponse is the JSON response of the resumable upload protocol.
//
// Guests upload with the same script as all other pages, so they use the protocol of package
// filesui. The URL that starts an upload contains the guest's name. The name is prefixed with "~"
// so that no name has a special meaning as a path segment.
type uploadResponse struct {
	ID string `json:"id,omitempty"`
	// FolderUploadURL is the URL to which the browser uploads the files of a folder that the guest
	// dragged onto the page.
	FolderUploadURL string `json:"begin,omitempty"`
	// Offset is the number of bytes that have been received so far.
	Offset      int64  `json:"at"`
	Done        bool   `json:"done,omitempty"`
	ErrorText   string `json:"why,omitempty"`
	ShouldRetry bool   `json:"again,omitempty"`
}

func (gr *guestRequest) writeUploadResponse(status int, a uploadResponse) {
	gr.W.Header().Set("Content-Type", "application/json")
	gr.W.WriteHeader(status)
	json.NewEncoder(gr.W).Encode(a) // ignore the error: the browser may have disconnected
}

// writeUploadError reports err to the upload script and tells the script whether to retry the file.
// A retried upload resumes where it stopped.
func (gr *guestRequest) writeUploadError(err error) {
	switch {
	case errors.Is(err, upload.ErrUnknownUpload): // the upload began at another box, or has expired
		gr.writeUploadResponse(http.StatusNotFound, uploadResponse{ShouldRetry: gr.R.Method == http.MethodPut})
	case errors.Is(err, upload.ErrWrongOffset), errors.Is(err, upload.ErrBusy):
		gr.writeUploadResponse(http.StatusConflict, uploadResponse{ShouldRetry: true})
	default:
		userErr := gr.userError(err)
		retry := userErr.Status == http.StatusServiceUnavailable || userErr.Status == http.StatusBadRequest && errors.Is(err, space.ErrUploadTruncated)
		gr.writeUploadResponse(userErr.Status, uploadResponse{ErrorText: userErr.Problem + " " + userErr.Advice, ShouldRetry: retry})
	}
}

func (gr *guestRequest) writeUploadState(st upload.Progress, err error) error {
	if err == nil {
		gr.writeUploadResponse(http.StatusOK, uploadResponse{ID: gr.R.PathValue("id"), Offset: st.Offset, Done: st.Done})
	}
	return err
}

// handleBeginUpload starts a resumable upload, or finds an interrupted upload of the same file.
func (gr *guestRequest) handleBeginUpload() error {
	query := gr.R.URL.Query()
	if query.Has("folder") { // guest uploads are flattened, so no folder is created
		gr.writeUploadResponse(http.StatusOK, uploadResponse{FolderUploadURL: gr.R.URL.EscapedPath()})
		return nil
	}
	gr.saveGuestCookie(strings.TrimPrefix(gr.R.PathValue("guest"), "~"))
	size, _ := strconv.ParseInt(query.Get("size"), 10, 64) // an invalid size parses as zero or as too large
	var modified time.Time
	if ms, err := strconv.ParseInt(query.Get("modified"), 10, 64); err == nil && ms > 0 && ms < gr.Now().Add(24*time.Hour).UnixMilli() {
		modified = time.UnixMilli(ms)
	}
	fileKey := query.Get("key")
	return gr.limits.browseSlots.Do(gr.R.Context(), func() error {
		id, offset, err := gr.linkVisit.BeginUpload(gr.R.Context(), gr.R.PathValue("name"), size, modified, strings.Clone(fileKey[:min(len(fileKey), 64)]))
		if err == nil {
			gr.writeUploadResponse(http.StatusOK, uploadResponse{ID: id, Offset: offset})
		}
		return err
	})
}

func (gr *guestRequest) handleUploadProgress() error {
	return gr.writeUploadState(gr.linkVisit.UploadProgress(gr.R.PathValue("id")))
}
func (gr *guestRequest) handleCancelUpload() error {
	return gr.writeUploadState(upload.Progress{}, gr.linkVisit.CancelUpload(gr.R.PathValue("id")))
}

// handleUploadPart appends the request body to an upload, at the offset given in the query.
func (gr *guestRequest) handleUploadPart() error {
	offset, err := strconv.ParseInt(gr.R.URL.Query().Get("at"), 10, 64)
	if err != nil {
		return upload.ErrWrongOffset
	}
	body := stall.NewBody(gr.W, gr.R.Body, uploadPartIdleTimeout)
	defer body.Stop()
	return gr.limits.uploadSlots.Do(gr.R.Context(), func() error {
		return gr.writeUploadState(gr.linkVisit.WriteUploadPart(gr.R.Context(), gr.R.PathValue("id"), offset, body))
	})
}

// uploadPartIdleTimeout limits how long a part may deliver no data. A phone whose screen is locked
// stops sending without closing its connection, and the upload script retries after the timeout.
const uploadPartIdleTimeout = 15 * time.Second

// maxListedFailures is the maximum number of failed files that the result page lists by name.
const maxListedFailures = 50

// handleFormUpload handles the multipart upload form of a browser without JavaScript. The form
// contains the guest's name, followed by the files.
func (gr *guestRequest) handleFormUpload() error {
	if !gr.linkVisit.AllowUpload {
		return space.ErrReadOnly
	}
	parts, err := gr.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrFormTooLarge, err)
	}
	var lines []string
	err = gr.limits.LargeFileSlots.Do(gr.R.Context(), func() error {
		for first := true; len(lines) < maxListedFailures; {
			part, err := parts.NextPart()
			switch {
			case err == io.EOF:
				return nil
			case err != nil:
				return errors.Join(space.ErrUploadTruncated, err)
			case part.FormName() == "guest":
				guestName, _ := io.ReadAll(io.LimitReader(part, 1<<10)) // NextPart reports a truncated body
				gr.saveGuestCookie(string(guestName))
				continue
			case part.FileName() == "":
				continue
			case first: // at the first file, check the request's total size, so as to fail before the whole body has been sent
				if first, err = false, gr.linkVisit.CheckUploadSize(gr.R.Context(), gr.R.ContentLength); err != nil {
					return err
				}
			}
			if err := gr.linkVisit.UploadStream(gr.R.Context(), part.FileName(), integrity.VerifyPart(part)); errors.Is(err, sharelink.ErrNotPhotoOrVideo) {
				lines = append(lines, gr.Translate("upload.failed", "name", part.FileName(), "why", gr.userError(err).Problem))
			} else if err != nil {
				return err
			}
		}
		return sharelink.ErrNotPhotoOrVideo
	})
	if err != nil {
		userErr := gr.userError(err)
		return gr.renderUploadResult(userErr.Status, append(lines, userErr.Problem+" "+userErr.Advice))
	}
	return gr.renderUploadResult(http.StatusOK, lines)
}

// handleUploadReport shows the result of the uploads that the browser's upload script has made.
func (gr *guestRequest) handleUploadReport(_ *page.Form) error {
	if !gr.linkVisit.AllowUpload {
		return space.ErrReadOnly
	}
	var lines []string
	names, reasons := gr.R.Form["failed"], gr.R.Form["why"]
	for i := range min(len(names), len(reasons), maxListedFailures) {
		lines = append(lines, gr.Translate("upload.failed", "name", names[i], "why", reasons[i]))
	}
	if more, err := strconv.Atoi(gr.R.Form.Get("unnamed")); err == nil && more > 0 {
		lines = append(lines, gr.Translate("upload.failed.more", "n", more))
	}
	return gr.renderUploadResult(http.StatusOK, lines)
}

// renderUploadResult renders the album with a message that says how many of the guest's files it
// contains and why other files failed.
func (gr *guestRequest) renderUploadResult(status int, failures []string) error {
	uploaded, err := gr.linkVisit.GuestUploadPaths(gr.R.Context())
	if err != nil {
		return err
	}
	n := page.Flash{Text: gr.Translate("guest.thanks", "n", len(uploaded), "name", gr.linkVisit.HostDisplayName), IsError: len(failures) > 0}
	if gr.linkVisit.IsFileRequest() {
		n.Text = gr.Translate("guest.thanks.files", "n", len(uploaded), "name", gr.linkVisit.HostDisplayName)
	}
	if len(uploaded) == 0 {
		n.Text = gr.Translate("guest.thanks.none")
	}
	if len(uploaded) > 0 && n.IsError {
		n.Details = []string{gr.Translate("guest.thanks.but")}
	}
	n.Details = append(n.Details, failures...)
	return gr.renderAlbumGrid(status, &n)
}

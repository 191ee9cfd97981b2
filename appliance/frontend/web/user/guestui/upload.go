package guestui

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
)

// Guests send by the script of all pages, and so by the protocol of package files. The address at
// which a file begins has the guest's name, behind a "~" so that no name is a path of its own.
type uploadResponse struct {
	ID        string `json:"id,omitempty"`
	BeginURL  string `json:"begin,omitempty"`
	Offset    int64  `json:"at"`
	Done      bool   `json:"done,omitempty"`
	ErrorText string `json:"why,omitempty"`
	Retry     bool   `json:"again,omitempty"`
}

func (v *guestRequest) writeUploadResponse(status int, a uploadResponse) {
	v.W.Header().Set("Content-Type", "application/json")
	v.W.WriteHeader(status)
	json.NewEncoder(v.W).Encode(a) // the browser may have left
}

// writeUploadError says why, and whether the script is to begin the file again: then it goes on where it was.
func (v *guestRequest) writeUploadError(err error) {
	switch {
	case errors.Is(err, upload.ErrUnknownUpload): // this is another house, or the box has started again
		v.writeUploadResponse(http.StatusNotFound, uploadResponse{Retry: v.R.Method == http.MethodPut})
	case errors.Is(err, upload.ErrWrongOffset), errors.Is(err, upload.ErrBusy):
		v.writeUploadResponse(http.StatusConflict, uploadResponse{Retry: true})
	default:
		userErr := v.userError(err)
		retry := userErr.Status == http.StatusServiceUnavailable || userErr.Status == http.StatusBadRequest && errors.Is(err, space.ErrUploadTruncated)
		v.writeUploadResponse(userErr.Status, uploadResponse{ErrorText: userErr.Problem + " " + userErr.Advice, Retry: retry})
	}
}

func (v *guestRequest) writeUploadState(st upload.Progress, err error) error {
	if err == nil {
		v.writeUploadResponse(http.StatusOK, uploadResponse{ID: v.R.PathValue("id"), Offset: st.Offset, Done: st.Done})
	}
	return err
}

func (v *guestRequest) handleBeginUpload() error {
	query := v.R.URL.Query()
	if query.Has("folder") { // what was dropped with its folders arrives without
		v.writeUploadResponse(http.StatusOK, uploadResponse{BeginURL: v.R.URL.EscapedPath()})
		return nil
	}
	v.saveGuestCookie(strings.TrimPrefix(v.R.PathValue("guest"), "~"))
	size, _ := strconv.ParseInt(query.Get("size"), 10, 64) // nonsense is empty, or too large
	var modified time.Time
	if ms, err := strconv.ParseInt(query.Get("modified"), 10, 64); err == nil && ms > 0 && ms < v.Now().Add(24*time.Hour).UnixMilli() {
		modified = time.UnixMilli(ms)
	}
	fileKey := query.Get("key")
	return v.limits.browseSlots.Do(v.R.Context(), func() error {
		id, offset, err := v.link.BeginUpload(v.R.Context(), v.R.PathValue("name"), size, modified, strings.Clone(fileKey[:min(len(fileKey), 64)]))
		if err == nil {
			v.writeUploadResponse(http.StatusOK, uploadResponse{ID: id, Offset: offset})
		}
		return err
	})
}

func (v *guestRequest) handleUploadProgress() error {
	return v.writeUploadState(v.link.UploadProgress(v.R.PathValue("id")))
}
func (v *guestRequest) handleCancelUpload() error {
	return v.writeUploadState(upload.Progress{}, v.link.CancelUpload(v.R.PathValue("id")))
}

func (v *guestRequest) handleUploadPart() error {
	offset, err := strconv.ParseInt(v.R.URL.Query().Get("at"), 10, 64)
	if err != nil {
		return upload.ErrWrongOffset
	}
	return v.writeUploadState(v.link.WriteUploadPart(v.R.Context(), v.R.PathValue("id"), offset, v.bodyWithIdleTimeout(partIdleTimeout)))
}

// How long nothing may come. A phone that was locked says no good-bye; its script comes again, a plain form does not.
const (
	partIdleTimeout = 15 * time.Second
	formIdleTimeout = 2 * time.Minute
)

func (v *guestRequest) bodyWithIdleTimeout(idleTimeout time.Duration) io.ReadCloser {
	return &idleTimeoutReader{v.R.Body, http.NewResponseController(v.W), idleTimeout}
}

// idleTimeoutReader is a body that ends when nothing comes for too long.
type idleTimeoutReader struct {
	io.ReadCloser
	controller  *http.ResponseController
	idleTimeout time.Duration
}

// Read reads on.
func (b *idleTimeoutReader) Read(p []byte) (int, error) {
	b.controller.SetReadDeadline(time.Now().Add(b.idleTimeout)) // not every test has a line
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.controller.SetReadDeadline(time.Time{}) // the server listens on, for the browser's leaving
	}
	return n, err
}

// maxListedFailures is how many files that did not arrive are named.
const maxListedFailures = 50

// handleFormUpload takes the form of a browser without scripts: the name, and then the files.
func (v *guestRequest) handleFormUpload() error {
	if !v.link.AllowUpload {
		return space.ErrReadOnly
	}
	v.R.Body = v.bodyWithIdleTimeout(formIdleTimeout)
	parts, err := v.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrFormTooLarge, err)
	}
	var lines []string
	err = v.limits.LargeFileSlots.Do(v.R.Context(), func() error {
		for first := true; len(lines) < maxListedFailures; {
			part, err := parts.NextPart()
			switch {
			case err == io.EOF:
				return nil
			case err != nil:
				return errors.Join(space.ErrUploadTruncated, err)
			case part.FormName() == "guest":
				guestName, _ := io.ReadAll(io.LimitReader(part, 1<<10)) // the next part tells if it broke off
				v.saveGuestCookie(string(guestName))
				continue
			case part.FileName() == "":
				continue
			case first: // better now than after all of it was sent
				if first, err = false, v.link.CheckUploadSize(v.R.Context(), v.R.ContentLength); err != nil {
					return err
				}
			}
			if err := v.link.UploadStream(v.R.Context(), part.FileName(), part); errors.Is(err, sharelink.ErrNotPhotoOrVideo) {
				lines = append(lines, v.Translate("upload.failed", "name", part.FileName(), "why", v.userError(err).Problem))
			} else if err != nil {
				return err
			}
		}
		return sharelink.ErrNotPhotoOrVideo
	})
	if err != nil {
		userErr := v.userError(err)
		return v.renderUploadResult(userErr.Status, append(lines, userErr.Problem+" "+userErr.Advice))
	}
	return v.renderUploadResult(http.StatusOK, lines)
}

// handleUploadReport says what became of the files that the script has sent.
func (v *guestRequest) handleUploadReport() error {
	if !v.link.AllowUpload {
		return space.ErrReadOnly
	}
	if _, err := v.ParseForm(); err != nil {
		return err
	}
	var lines []string
	names, reasons := v.R.Form["failed"], v.R.Form["why"]
	for i := range min(len(names), len(reasons), maxListedFailures) {
		lines = append(lines, v.Translate("upload.failed", "name", names[i], "why", reasons[i]))
	}
	if more, err := strconv.Atoi(v.R.Form.Get("unnamed")); err == nil && more > 0 {
		lines = append(lines, v.Translate("upload.failed.more", "n", more))
	}
	return v.renderUploadResult(http.StatusOK, lines)
}

// renderUploadResult says how many of the guest's files the album has, and what is wrong with others.
func (v *guestRequest) renderUploadResult(status int, failures []string) error {
	uploaded, err := v.link.GuestUploadPaths(v.R.Context())
	if err != nil {
		return err
	}
	n := page.Flash{Text: v.Translate("visit.thanks", "n", len(uploaded), "name", v.link.HostName), IsError: len(failures) > 0}
	if len(uploaded) == 0 {
		n.Text = v.Translate("visit.thanks.none")
	}
	if len(uploaded) > 0 && n.IsError {
		n.Details = []string{v.Translate("visit.thanks.but")}
	}
	n.Details = append(n.Details, failures...)
	return v.renderAlbumGrid(status, &n)
}

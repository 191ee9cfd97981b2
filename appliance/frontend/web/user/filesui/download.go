package filesui

import (
	"net/url"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// attachmentDisposition is the header that has a file saved under a name.
func attachmentDisposition(name string) string { return contentDisposition("attachment", name) }

func contentDisposition(dispositionType, name string) string {
	return dispositionType + "; filename*=UTF-8''" + strings.ReplaceAll(url.PathEscape(collation.DisplayName(name)), "'", "%27")
}

// openRequestedVersion opens the version that the address asks for, else the newest.
func (p pathRequest) openRequestedVersion() (*space.File, error) {
	v := p.R.URL.Query().Get("version")
	if v == "" {
		return p.fs.Open(p.R.Context(), p.path)
	}
	id, err := catalog.ParseWriteID(v)
	if err != nil {
		return nil, space.ErrNotFound
	}
	return p.fs.OpenVersion(p.R.Context(), p.path, id)
}

// handleDownload sends a file, or a part of it, as it is in one version.
func (q *pageRequest) handleDownload() error {
	p, err := q.resolvePath()
	if err != nil {
		return err
	}
	file, err := p.openRequestedVersion()
	if err != nil {
		return err
	}
	defer file.Close()
	info := file.Info()
	sniffed, err := file.Sniff()
	if err != nil {
		return err // better a sentence than half a file
	}
	dispositionType := "inline"
	if !sniffed.Kind.CanDisplayInline() || q.R.URL.Query().Has("save") {
		dispositionType = "attachment"
	}
	h := q.W.Header()
	h.Set("Content-Type", safeContentType(sniffed))
	h.Set("Content-Disposition", contentDisposition(dispositionType, sniffed.Kind.NameWithExtension(info.Name)))
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
	h.Set("Cache-Control", "private, no-cache")
	h.Set("ETag", info.ETag())
	download.ServeContent(q.W, q.R, info.ModTime, file)
	return nil
}

// safeContentType is the media type for a browser, which shows any text as a plain one, and
// is told nothing that could have it run what somebody stored.
func safeContentType(s space.SniffResult) string {
	switch {
	case s.Kind.Category == filetype.Text:
		return "text/plain; charset=" + s.Charset.Name
	case !s.Kind.CanDisplayInline() && s.Kind.MediaType != "application/pdf" && s.Kind.Category != filetype.Image:
		return "application/octet-stream"
	case s.Kind.MediaType == "image/svg+xml":
		return "application/octet-stream"
	}
	return s.Kind.MediaType
}

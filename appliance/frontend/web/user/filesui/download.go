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

// attachment is the header that has a file saved under a name.
func attachment(name string) string { return disposition("attachment", name) }

func disposition(how, name string) string {
	return how + "; filename*=UTF-8''" + strings.ReplaceAll(url.PathEscape(collation.Shown(name)), "'", "%27")
}

// open opens the version that the address asks for, else the newest.
func (p place) open() (*space.File, error) {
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

// download sends a file, or a part of it, as it is in one version.
func (q *request) download() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	file, err := p.open()
	if err != nil {
		return err
	}
	defer file.Close()
	info := file.Info()
	sight, err := file.Look()
	if err != nil {
		return err // better a sentence than half a file
	}
	how := "inline"
	if !sight.Kind.Shown() || q.R.URL.Query().Has("save") {
		how = "attachment"
	}
	h := q.W.Header()
	h.Set("Content-Type", browserType(sight))
	h.Set("Content-Disposition", disposition(how, sight.Kind.Called(info.Name)))
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
	h.Set("Cache-Control", "private, no-cache")
	h.Set("ETag", info.ETag())
	download.Content(q.W, q.R, info.ModTime, file)
	return nil
}

// browserType is the media type for a browser, which shows any text as a plain one, and
// is told nothing that could have it run what somebody stored.
func browserType(s space.Sight) string {
	switch {
	case s.Kind.Class == filetype.Text:
		return "text/plain; charset=" + s.Coding.Name
	case !s.Kind.Shown() && s.Kind.Media != "application/pdf" && s.Kind.Class != filetype.Picture:
		return "application/octet-stream"
	case s.Kind.Media == "image/svg+xml":
		return "application/octet-stream"
	}
	return s.Kind.Media
}

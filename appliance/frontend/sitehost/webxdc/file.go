package webxdc

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
)

const filesFolder = site.Data + "/files/"

var fileID = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,127}$`)

// file answers /_file/ID with what an app has in data/files; with ?w=800, a picture that is about so wide.
// Whatever is no picture is a download: it must not run as a page of the site.
func (s *Server) file(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if no := s.onlyApps(r.Context(), v); no != nil {
		no.send(w, r)
		return
	}
	err := space.ErrNotFound
	if id := strings.TrimPrefix(v.Path, "/_file/"); fileID.MatchString(id) {
		err = s.sendFile(w, r, s.cfg.Sites.Shown(v.Site), filesFolder+id)
	}
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrIsDirectory) {
		s.next.ServeSite(w, r, v) // which has nothing under such a name, and says so
	} else if err != nil {
		troubled(v, err).send(w, r)
	}
}

func (s *Server) sendFile(w http.ResponseWriter, r *http.Request, files *space.FS, p string) error {
	f, err := files.Open(r.Context(), p)
	if err != nil {
		return err
	}
	defer f.Close()
	sight, err := f.Look()
	if err != nil {
		return err
	}
	body, kind, tag := io.ReadSeeker(f), sight.Type(), f.Info().ETag()
	if width, _ := strconv.Atoi(r.URL.Query().Get("w")); width > 0 {
		small, err := s.cfg.Previews.Of(r.Context(), f, thumbnail.Size{Width: min(width, thumbnail.MaxSide)})
		if err == nil {
			body, kind, tag = bytes.NewReader(small), "image/jpeg", strings.TrimSuffix(tag, `"`)+"-"+strconv.Itoa(width)+`"`
		} else if !errors.Is(err, thumbnail.ErrNone) {
			return err
		}
	}
	h := w.Header()
	if !strings.HasPrefix(kind, "image/") || strings.Contains(kind, "svg") {
		kind = "application/octet-stream"
		h.Set("Content-Disposition", "attachment")
	}
	h.Set("Content-Type", kind)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "private, no-cache")
	h.Set("ETag", tag)
	http.ServeContent(w, r, "", time.Time{}, body)
	return nil
}

package files

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"redhen/appliance/kind"
	"redhen/appliance/space"
	"redhen/appliance/web/thumb"
	"redhen/provision/picture"
)

const (
	maxThumbs    = 512              // small pictures that are kept, of some kilobytes each
	thumbTimeout = 15 * time.Second // how long one may take to be made
)

// thumbnails keeps the small pictures that were made last, by the version of the
// file; a drawn icon for what none can be made of. It makes one at a time.
type thumbnails struct {
	turn chan struct{}

	mu   sync.Mutex // guards what follows
	made map[string]thumbnail
	last []string // the versions in made, the oldest first
}

// thumbnail is one, or the class of the file whose icon stands for it.
type thumbnail struct {
	jpeg []byte
	icon kind.Class
}

func newThumbnails() *thumbnails {
	return &thumbnails{turn: make(chan struct{}, 1), made: map[string]thumbnail{}}
}

func (s *thumbnails) get(version string) (b thumbnail, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok = s.made[version]
	return b, ok
}

func (s *thumbnails) put(version string, b thumbnail) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, twice := s.made[version]; twice {
		return
	}
	if len(s.last) == maxThumbs {
		delete(s.made, s.last[0])
		s.last = s.last[1:]
	}
	s.made[version], s.last = b, append(s.last, version)
}

// thumbnail answers with the small picture of a file. Whatever is in the way, there is an icon:
// a list has no broken pictures.
func (q *request) thumbnail() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(q.R.Context(), thumbTimeout)
	defer end()
	q.R = q.R.WithContext(ctx)
	file, err := p.open()
	if err != nil {
		return err
	}
	defer file.Close()
	h := q.W.Header()
	h.Set("Cache-Control", "private, max-age=2592000, immutable") // its address names the version
	b, err := q.thumbs.of(ctx, file)
	if err != nil { // it may be there later
		named, _ := kind.OfName(file.Info().Name)
		b.icon = named.Class
		h.Set("Cache-Control", "no-store")
	}
	h.Set("Content-Type", "image/jpeg")
	if b.jpeg == nil {
		h.Set("Content-Type", "image/svg+xml")
		if b.jpeg, err = q.icon(b.icon); err != nil {
			return err
		}
	}
	q.W.WriteHeader(http.StatusOK)
	q.W.Write(b.jpeg) // the browser may have left
	return nil
}

// icon is the drawing of a class as a picture of its own, where it covers that in the list.
func (q *request) icon(c kind.Class) ([]byte, error) {
	drawn, err := q.Part("files", "icon-kind", string(c))
	const head = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="-1.4 -1.4 34.8 34.8"><style>` +
		`:root{color:#2b211b;--card:#fffdf8;--roof:#b0432a;--soft:#6b5f55}@media(prefers-color-scheme:dark){:root{color:#f4eade;--card:#261f1a;--roof:#c65a40;--soft:#b9aa9b}}` +
		`path,circle{stroke:currentColor;stroke-width:1.3;stroke-linejoin:round;stroke-linecap:round}.sheet{fill:var(--card)}.mark{fill:var(--roof);stroke:none}.line{fill:none;stroke:var(--soft)}</style>`
	_, shapes, _ := strings.Cut(drawn, ">")
	return []byte(head + shapes), err
}

// of returns the small picture of a file, an icon when none can be made.
func (s *thumbnails) of(ctx context.Context, file *space.File) (b thumbnail, err error) {
	version := file.Info().ETag()
	if b, ok := s.get(version); ok {
		return b, nil
	}
	if _, known := kind.OfName(file.Info().Name); !known && !file.Near() {
		return b, space.ErrOwed // a list does not fetch files from other houses to see what they are
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return b, ctx.Err()
	}
	if b, ok := s.get(version); ok { // somebody else waited for the same
		return b, nil
	}
	if b, err = draw(file); err == nil {
		s.put(version, b)
	}
	return b, err // its bytes may come later
}

func draw(file *space.File) (b thumbnail, err error) {
	sight, err := file.Look()
	b.icon = sight.Kind.Class
	if err != nil || !sight.Kind.Drawn() || file.Info().Size > picture.MaxBytes {
		return b, err
	}
	whole, err := io.ReadAll(file)
	if err != nil {
		return b, err
	}
	if b.jpeg, err = thumb.Of(whole); err != nil {
		b.jpeg = nil // it stays so
	}
	return b, nil
}

package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"redhen/appliance/feature/importer"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// Photos is a space of the box as a place to bring photos to.
type Photos struct {
	c    *Client
	path string
}

var _ importer.Store = Photos{}

// Photos returns that of a space; nothing is asked yet.
func (c *Client) Photos(space string) Photos { return Photos{c, "/v1/spaces/" + url.PathEscape(space)} }

// Destination asks for room and language.
func (p Photos) Destination(ctx context.Context) (Destination, error) {
	return got[Destination](ctx, p.c, "GET", p.path+"/room", nil)
}

// Room is how many bytes may be brought.
func (p Photos) Room(ctx context.Context) (int64, error) {
	d, err := p.Destination(ctx)
	return d.Room, err
}

// Held shows all photos and films.
func (p Photos) Held(ctx context.Context, each func(importer.Held)) error {
	list, err := got[[]importer.Held](ctx, p.c, "GET", p.path+"/photos", nil)
	for _, h := range list {
		each(h)
	}
	return err
}

// Fingerprint stands for the bytes of a file; it is zero when there is none.
func (p Photos) Fingerprint(ctx context.Context, path string) (manifest.Print, error) {
	return got[manifest.Print](ctx, p.c, "GET", p.path+"/fingerprint?path="+url.QueryEscape(path), nil)
}

// Put sends a file. An error with CodeFull is space.ErrFull, too.
func (p Photos) Put(ctx context.Context, a importer.Arrival, content io.Reader) error {
	about, err := json.Marshal(a)
	if err != nil {
		return fmt.Errorf("ask the box: %w", err)
	}
	return p.put(ctx, "/photos?arrival="+url.QueryEscape(string(about)), content, a.Size, &struct{}{})
}

// Complete gives a file that is there what it lacks.
func (p Photos) Complete(ctx context.Context, a importer.Arrival) error {
	about, err := json.Marshal(a)
	if err != nil {
		return fmt.Errorf("ask the box: %w", err)
	}
	return p.put(ctx, "/notes", bytes.NewReader(about), int64(len(about)), &struct{}{})
}

// Report keeps the report of an import, and returns its path.
func (p Photos) Report(ctx context.Context, id importer.ID, name, text string) (string, error) {
	var kept Import
	err := p.put(ctx, "/imports/"+url.PathEscape(string(id))+"?name="+url.QueryEscape(name), strings.NewReader(text), int64(len(text)), &kept)
	return kept.Report, err
}

// Imports lists those that can be undone.
func (p Photos) Imports(ctx context.Context) ([]Import, error) {
	return got[[]Import](ctx, p.c, "GET", p.path+"/imports", nil)
}

// Undo removes what came with an import.
func (p Photos) Undo(ctx context.Context, id importer.ID) (importer.Undone, error) {
	return got[importer.Undone](ctx, p.c, "DELETE", p.path+"/imports/"+url.PathEscape(string(id)), nil)
}

func (p Photos) put(ctx context.Context, path string, content io.Reader, size int64, out any) error {
	body := &lent{r: content}
	defer body.takeBack()
	req, err := http.NewRequestWithContext(ctx, "PUT", "http://redhen"+p.path+path, body)
	if err != nil {
		return fmt.Errorf("ask the box: %w", err)
	}
	req.ContentLength = size
	req.Header.Set("Expect", "100-continue") // a refusal is heard before a film is sent
	resp, err := p.c.send(req)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == CodeFull {
		return errors.Join(err, space.ErrFull)
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxBody)).Decode(out); err != nil {
		return p.c.noAnswer(ctx, err)
	}
	return nil
}

// lent is a reader that is taken back: package http may read on after it has returned.
type lent struct {
	mu sync.Mutex // guards r, and is held while it is read
	r  io.Reader
}

func (l *lent) Read(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r == nil {
		return 0, io.ErrClosedPipe
	}
	return l.r.Read(b)
}

func (l *lent) takeBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.r = nil
}

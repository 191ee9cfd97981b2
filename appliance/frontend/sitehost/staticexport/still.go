// Package staticexport writes a site as plain files that a browser opens from a disk: each page as visitors get it, with
// links that lead from file to file.
package staticexport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"path"
	"strings"
)

const (
	// maxText bounds a page or style whose links are changed, in bytes. A larger one is written as it is.
	maxText = 16 << 20
	// maxAsked bounds the addresses that are asked for: links may lead anywhere.
	maxAsked = 100_000
)

// Site is where the pages come from.
type Site struct {
	// Base is the top of the site in its links and in the addresses of its answers, with a slash at its end.
	Base string
	// Ask answers a browser's GET or HEAD of a path below Base, and follows where that leads.
	Ask func(ctx context.Context, method, name string) (*http.Response, error)
}

// Write writes the front page, what the site serves of the named files, and all that their links lead to.
// It goes on past what fails, and returns that by the names of the files.
func (s Site) Write(ctx context.Context, to *os.Root, names []string) (missing map[string]error) {
	w := writer{Site: s, to: to, places: map[string]string{}, queued: map[string]bool{}, missing: map[string]error{}}
	for _, name := range append([]string{""}, names...) {
		w.placeOf(ctx, name)
	}
	for i := 0; i < len(w.queue) && ctx.Err() == nil; i++ {
		if err := w.write(ctx, w.queue[i]); err != nil {
			w.missing[w.queue[i].place] = err
		}
	}
	return w.missing
}

type writer struct {
	Site
	to      *os.Root
	places  map[string]string // by what was asked for; empty where there is nothing
	queued  map[string]bool   // by place
	queue   []thing
	missing map[string]error
}

// thing is a page or file: where visitors find it, and where it is on the disk.
type thing struct{ address, place string }

// placeOf returns the file that a path leads to, and sees that it will be written.
func (w *writer) placeOf(ctx context.Context, name string) string {
	if place, asked := w.places[name]; asked || len(w.places) >= maxAsked {
		return place
	}
	w.places[name] = ""
	answer, err := w.ask(ctx, http.MethodHead, name)
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			w.missing[name] = err
		}
		return ""
	}
	answer.Body.Close()
	t := thing{address: strings.TrimPrefix(answer.Request.URL.Path, w.Base)}
	switch t.place = t.address; {
	case t.address == "" || strings.HasSuffix(t.address, "/"):
		t.place += "index.html"
	case mediaOf(answer) == "text/html" && !strings.HasPrefix(strings.ToLower(path.Ext(t.address)), ".htm"):
		t.place += ".html"
	}
	if w.places[name] = t.place; !w.queued[t.place] {
		w.queued[t.place], w.queue = true, append(w.queue, t)
	}
	return t.place
}

func (w *writer) ask(ctx context.Context, method, name string) (*http.Response, error) {
	answer, err := w.Ask(ctx, method, name)
	if err != nil || answer.StatusCode == http.StatusOK {
		return answer, err
	}
	if answer.Body.Close(); answer.StatusCode == http.StatusNotFound {
		return nil, os.ErrNotExist
	}
	return nil, fmt.Errorf("the box cannot give it just now (%s)", answer.Status)
}

func mediaOf(answer *http.Response) string {
	media, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type")) // none is no page
	return media
}

func (w *writer) write(ctx context.Context, t thing) error {
	answer, err := w.ask(ctx, http.MethodGet, t.address)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := w.linked(ctx, t, answer)
	if err == nil {
		err = w.to.MkdirAll(path.Dir(t.place), 0o755)
	}
	if err != nil {
		return err
	}
	file, err := w.to.Create(t.place)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, body)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, w.to.Remove(t.place))
	}
	return nil
}

// linked returns the bytes of an answer, of a page or style with its links changed.
func (w *writer) linked(ctx context.Context, t thing, answer *http.Response) (io.Reader, error) {
	media := mediaOf(answer)
	if media != "text/html" && media != "text/css" {
		return answer.Body, nil
	}
	b, err := io.ReadAll(io.LimitReader(answer.Body, maxText))
	if err != nil || len(b) == maxText {
		return io.MultiReader(strings.NewReader(string(b)), answer.Body), err
	}
	l := links{base: w.Base, from: t, placeOf: func(name string) string { return w.placeOf(ctx, name) }}
	if media == "text/css" {
		return strings.NewReader(l.inStyle(string(b))), nil
	}
	return strings.NewReader(l.inPage(string(b))), nil
}

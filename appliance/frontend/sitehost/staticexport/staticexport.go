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
	// maxRewriteBytes bounds a page or style whose links are changed, in bytes. A larger one is written as it is.
	maxRewriteBytes = 16 << 20
	// maxRequestedPaths bounds the addresses that are asked for: links may lead anywhere.
	maxRequestedPaths = 100_000
)

// Source is where the pages come from.
type Source struct {
	// BasePath is the top of the site in its links and in the addresses of its answers, with a slash at its end.
	BasePath string
	// Fetch answers a browser's GET or HEAD of a path below Base, and follows where that leads.
	Fetch func(ctx context.Context, method, name string) (*http.Response, error)
}

// Export writes the front page, what the site serves of the named files, and all that their links lead to.
// It goes on past what fails, and returns that by the names of the files.
func (s Source) Export(ctx context.Context, dest *os.Root, names []string) (failed map[string]error) {
	w := exporter{Source: s, dest: dest, filePaths: map[string]string{}, queued: map[string]bool{}, failed: map[string]error{}}
	for _, name := range append([]string{""}, names...) {
		w.resolveAndQueue(ctx, name)
	}
	for i := 0; i < len(w.queue) && ctx.Err() == nil; i++ {
		if err := w.exportFile(ctx, w.queue[i]); err != nil {
			w.failed[w.queue[i].filePath] = err
		}
	}
	return w.failed
}

type exporter struct {
	Source
	dest      *os.Root
	filePaths map[string]string // by what was asked for; empty where there is nothing
	queued    map[string]bool   // by place
	queue     []exportItem
	failed    map[string]error
}

// exportItem is a page or file: where visitors find it, and where it is on the disk.
type exportItem struct{ urlPath, filePath string }

// resolveAndQueue returns the file that a path leads to, and sees that it will be written.
func (w *exporter) resolveAndQueue(ctx context.Context, name string) string {
	if filePath, seen := w.filePaths[name]; seen || len(w.filePaths) >= maxRequestedPaths {
		return filePath
	}
	w.filePaths[name] = ""
	resp, err := w.fetchOK(ctx, http.MethodHead, name)
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			w.failed[name] = err
		}
		return ""
	}
	resp.Body.Close()
	t := exportItem{urlPath: strings.TrimPrefix(resp.Request.URL.Path, w.BasePath)}
	switch t.filePath = t.urlPath; {
	case t.urlPath == "" || strings.HasSuffix(t.urlPath, "/"):
		t.filePath += "index.html"
	case responseMediaType(resp) == "text/html" && !strings.HasPrefix(strings.ToLower(path.Ext(t.urlPath)), ".htm"):
		t.filePath += ".html"
	}
	if w.filePaths[name] = t.filePath; !w.queued[t.filePath] {
		w.queued[t.filePath], w.queue = true, append(w.queue, t)
	}
	return t.filePath
}

func (w *exporter) fetchOK(ctx context.Context, method, name string) (*http.Response, error) {
	resp, err := w.Fetch(ctx, method, name)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	if resp.Body.Close(); resp.StatusCode == http.StatusNotFound {
		return nil, os.ErrNotExist
	}
	return nil, fmt.Errorf("the box cannot give it just now (%s)", resp.Status)
}

func responseMediaType(resp *http.Response) string {
	media, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")) // none is no page
	return media
}

func (w *exporter) exportFile(ctx context.Context, t exportItem) error {
	resp, err := w.fetchOK(ctx, http.MethodGet, t.urlPath)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := w.rewrittenBody(ctx, t, resp)
	if err == nil {
		err = w.dest.MkdirAll(path.Dir(t.filePath), 0o755)
	}
	if err != nil {
		return err
	}
	file, err := w.dest.Create(t.filePath)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, body)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, w.dest.Remove(t.filePath))
	}
	return nil
}

// rewrittenBody returns the bytes of an answer, of a page or style with its links changed.
func (w *exporter) rewrittenBody(ctx context.Context, t exportItem, resp *http.Response) (io.Reader, error) {
	media := responseMediaType(resp)
	if media != "text/html" && media != "text/css" {
		return resp.Body, nil
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxRewriteBytes))
	if err != nil || len(b) == maxRewriteBytes {
		return io.MultiReader(strings.NewReader(string(b)), resp.Body), err
	}
	l := linkRewriter{base: w.BasePath, source: t, resolveFile: func(name string) string { return w.resolveAndQueue(ctx, name) }}
	if media == "text/css" {
		return strings.NewReader(l.rewriteCSS(string(b))), nil
	}
	return strings.NewReader(l.rewriteHTML(string(b))), nil
}

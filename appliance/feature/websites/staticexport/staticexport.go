// Package staticexport exports a website as plain files that a browser can open from disk. Each
// page is written as visitors receive it, with its links rewritten to refer to the other files.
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
	// maxRewriteBytes is the maximum size of a page or stylesheet whose links are rewritten. A
	// larger file is written unchanged.
	maxRewriteBytes = 16 << 20
	// maxRequestedPaths is the maximum number of paths that are requested. Links can lead to any
	// number of paths.
	maxRequestedPaths = 100_000
)

// Source is the site from which the pages are fetched.
type Source struct {
	// BasePath is the root path of the site in its links and response URLs, with a trailing slash.
	BasePath string
	// Fetch sends a GET or HEAD request for a path below BasePath as a browser would, and follows
	// redirects.
	Fetch func(ctx context.Context, method, name string) (*http.Response, error)
}

// Export writes the home page, those of the named files that the site serves, and everything that
// they link to. It continues after failures and returns the errors by file name.
func (s Source) Export(ctx context.Context, dest *os.Root, names []string) (failed map[string]error) {
	w := exporter{Source: s, dest: dest, filePathByURLPath: map[string]string{}, queuedFiles: map[string]bool{}, errorsByFile: map[string]error{}}
	for _, name := range append([]string{""}, names...) {
		w.resolveAndQueue(ctx, name)
	}
	for i := 0; i < len(w.queue) && ctx.Err() == nil; i++ {
		if err := w.exportFile(ctx, w.queue[i]); err != nil {
			w.errorsByFile[w.queue[i].filePath] = err
		}
	}
	return w.errorsByFile
}

type exporter struct {
	Source
	dest              *os.Root
	filePathByURLPath map[string]string // exported file path by requested URL path; empty if the site has nothing there
	queuedFiles       map[string]bool   // by file path
	queue             []exportItem
	errorsByFile      map[string]error
}

// exportItem is a page or file to export, with its URL path and its path on disk.
type exportItem struct{ urlPath, filePath string }

// resolveAndQueue returns the file path for a URL path, and queues the file for export. It returns
// "" if nothing is there.
func (e *exporter) resolveAndQueue(ctx context.Context, name string) string {
	if filePath, seen := e.filePathByURLPath[name]; seen || len(e.filePathByURLPath) >= maxRequestedPaths {
		return filePath
	}
	e.filePathByURLPath[name] = ""
	resp, err := e.fetchOK(ctx, http.MethodHead, name)
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			e.errorsByFile[name] = err
		}
		return ""
	}
	resp.Body.Close()
	t := exportItem{urlPath: strings.TrimPrefix(resp.Request.URL.Path, e.BasePath)}
	switch t.filePath = t.urlPath; {
	case t.urlPath == "" || strings.HasSuffix(t.urlPath, "/"):
		t.filePath += "index.html"
	case responseMediaType(resp) == "text/html" && !strings.HasPrefix(strings.ToLower(path.Ext(t.urlPath)), ".htm"):
		t.filePath += ".html"
	}
	if e.filePathByURLPath[name] = t.filePath; !e.queuedFiles[t.filePath] {
		e.queuedFiles[t.filePath], e.queue = true, append(e.queue, t)
	}
	return t.filePath
}

func (e *exporter) fetchOK(ctx context.Context, method, name string) (*http.Response, error) {
	resp, err := e.Fetch(ctx, method, name)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	if resp.Body.Close(); resp.StatusCode == http.StatusNotFound {
		return nil, os.ErrNotExist
	}
	return nil, fmt.Errorf("the box cannot serve the file now (%s)", resp.Status)
}

func responseMediaType(resp *http.Response) string {
	media, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")) // an empty type is not treated as a page
	return media
}

func (e *exporter) exportFile(ctx context.Context, t exportItem) error {
	resp, err := e.fetchOK(ctx, http.MethodGet, t.urlPath)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := e.rewrittenBody(ctx, t, resp)
	if err == nil {
		err = e.dest.MkdirAll(path.Dir(t.filePath), 0o755)
	}
	if err != nil {
		return err
	}
	file, err := e.dest.Create(t.filePath)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, body)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, e.dest.Remove(t.filePath))
	}
	return nil
}

// rewrittenBody returns the body of a response. In a page or stylesheet, the links are rewritten.
func (e *exporter) rewrittenBody(ctx context.Context, t exportItem, resp *http.Response) (io.Reader, error) {
	media := responseMediaType(resp)
	if media != "text/html" && media != "text/css" {
		return resp.Body, nil
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxRewriteBytes))
	if err != nil || len(b) == maxRewriteBytes {
		return io.MultiReader(strings.NewReader(string(b)), resp.Body), err
	}
	l := linkRewriter{basePath: e.BasePath, source: t, resolveFile: func(name string) string { return e.resolveAndQueue(ctx, name) }}
	if media == "text/css" {
		return strings.NewReader(l.rewriteCSS(string(b))), nil
	}
	return strings.NewReader(l.rewriteHTML(string(b))), nil
}

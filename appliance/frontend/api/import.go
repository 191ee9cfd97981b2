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

// CodeDiskFull is the error code for a photo that would use up the last free space.
const CodeDiskFull = "full"

// ImportTargetInfo holds what a client needs to know before it imports photos into a space.
type ImportTargetInfo struct {
	FreeBytes int64 `json:"room"` // free space available to the import
	// Language is the language that the owner of the space chose. It is empty if the owner chose
	// none.
	Language string `json:"language,omitempty"`
	// CanHide is true if the circle supports hidden and archived photos.
	CanHide bool `json:"canHide,omitempty"`
}

// PastImport describes an import that can be undone.
type PastImport struct {
	ID         importer.ID `json:"id"`
	ReportPath string      `json:"report"` // path of the report file in the space
}

// ImportClient imports photos into one space of the box. It implements [importer.Store] on top of
// the API.
type ImportClient struct {
	client    *Client
	spacePath string
}

var _ importer.Store = ImportClient{}

// NewImportClient returns the import client for a space. It sends no request.
func (client *Client) NewImportClient(space string) ImportClient {
	return ImportClient{client, "/v1/spaces/" + url.PathEscape(space)}
}

// ImportTargetInfo returns the number of bytes available for importing photos, and the language of the
// space's owner.
func (c ImportClient) ImportTargetInfo(ctx context.Context) (ImportTargetInfo, error) {
	return fetchJSON[ImportTargetInfo](ctx, c.client, "GET", c.spacePath+"/room", nil)
}

// FreeSpace returns the number of bytes that may be imported.
func (c ImportClient) FreeSpace(ctx context.Context) (int64, error) {
	d, err := c.ImportTargetInfo(ctx)
	return d.FreeBytes, err
}

// WalkExisting calls each for every photo, video and sidecar in the space.
func (c ImportClient) WalkExisting(ctx context.Context, each func(importer.ExistingFile)) error {
	list, err := fetchJSON[[]importer.ExistingFile](ctx, c.client, "GET", c.spacePath+"/photos", nil)
	for _, h := range list {
		each(h)
	}
	return err
}

// Fingerprint returns the content fingerprint of a file, or the zero value if the file does not
// exist.
func (c ImportClient) Fingerprint(ctx context.Context, path string) (manifest.Fingerprint, error) {
	return fetchJSON[manifest.Fingerprint](ctx, c.client, "GET", c.spacePath+"/fingerprint?path="+url.QueryEscape(path), nil)
}

// Put uploads a file. An error with the code [CodeDiskFull] also matches [space.ErrFull].
func (c ImportClient) Put(ctx context.Context, a importer.IncomingFile, content io.Reader) error {
	metadata, err := json.Marshal(a)
	if err != nil {
		return fmt.Errorf("send request to the box: %w", err)
	}
	return c.sendPut(ctx, "/photos?arrival="+url.QueryEscape(string(metadata)), content, a.Size, &struct{}{})
}

// AddMissingMetadata adds missing metadata to a file that already exists.
func (c ImportClient) AddMissingMetadata(ctx context.Context, a importer.IncomingFile) error {
	metadata, err := json.Marshal(a)
	if err != nil {
		return fmt.Errorf("send request to the box: %w", err)
	}
	return c.sendPut(ctx, "/notes", bytes.NewReader(metadata), int64(len(metadata)), &struct{}{})
}

// WriteReport stores the report of an import and returns its path.
func (c ImportClient) WriteReport(ctx context.Context, id importer.ID, name, text string) (string, error) {
	var stored PastImport
	err := c.sendPut(ctx, "/imports/"+url.PathEscape(string(id))+"?name="+url.QueryEscape(name), strings.NewReader(text), int64(len(text)), &stored)
	return stored.ReportPath, err
}

// ListImports lists the imports that can be undone.
func (c ImportClient) ListImports(ctx context.Context) ([]PastImport, error) {
	return fetchJSON[[]PastImport](ctx, c.client, "GET", c.spacePath+"/imports", nil)
}

// UndoImport removes the files that an import added.
func (c ImportClient) UndoImport(ctx context.Context, id importer.ID) (importer.UndoResult, error) {
	return fetchJSON[importer.UndoResult](ctx, c.client, "DELETE", c.spacePath+"/imports/"+url.PathEscape(string(id)), nil)
}

func (c ImportClient) sendPut(ctx context.Context, path string, content io.Reader, size int64, out any) error {
	body := &detachableReader{r: content}
	defer body.detach()
	req, err := http.NewRequestWithContext(ctx, "PUT", "http://redhen"+c.spacePath+path, body)
	if err != nil {
		return fmt.Errorf("send request to the box: %w", err)
	}
	req.ContentLength = size
	req.Header.Set("Expect", "100-continue") // learn of a rejection before sending a large video
	resp, err := c.client.sendRequest(req)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == CodeDiskFull {
		return errors.Join(err, space.ErrFull)
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, MaxRequestBodyBytes)).Decode(out); err != nil {
		return c.client.connectionError(ctx, err)
	}
	return nil
}

// detachableReader is a reader that can be cut off from its source. It is needed because net/http
// may continue to read a request body after the request has returned.
type detachableReader struct {
	mu sync.Mutex // guards r and is held during reads
	r  io.Reader
}

func (r *detachableReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.r == nil {
		return 0, io.ErrClosedPipe
	}
	return r.r.Read(b)
}

func (r *detachableReader) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r = nil
}

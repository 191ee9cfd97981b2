package update

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"redhen/images/layout"
)

// InstallFromURL downloads and installs the update file at a URL. Trust depends only on the file's
// signature, not on the server.
func (u *Updater) InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error) {
	return u.installFromURL(ctx, address, installOptions{})
}

func (u *Updater) installFromURL(ctx context.Context, address string, opts installOptions) (layout.ReleaseInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, releaseTransferTimeout)
	defer cancel()
	body, err := u.download(ctx, address)
	if err != nil {
		return layout.ReleaseInfo{}, fmt.Errorf("%w: %w", ErrDownloadFailed, err)
	}
	defer body.Close()
	return u.install(ctx, io.LimitReader(body, MaxUpdateFileSize), opts)
}

// stallTimeout is how long a download may make no progress. A stalled download would otherwise block
// all other updates for hours.
const stallTimeout = 2 * time.Minute

// download returns the content at an HTTP or HTTPS URL.
func (u *Updater) download(ctx context.Context, address string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	body := &downloadBody{cancel: cancel, stall: time.AfterFunc(stallTimeout, func() { cancel(ErrDownloadFailed) })}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err == nil {
		req.Header.Set("Cache-Control", "no-cache") // each release replaces the files at the same URLs
		body.response, err = u.cfg.HTTPClient.Do(req)
	}
	if err == nil && body.response.StatusCode != http.StatusOK {
		err = errors.New(body.response.Status)
	}
	if err != nil {
		body.Close()
		return nil, err
	}
	return body, nil
}

// downloadBody is the body of a response that fails once it has been silent for stallTimeout.
type downloadBody struct {
	response *http.Response
	stall    *time.Timer
	cancel   context.CancelCauseFunc
}

// Read implements io.Reader. Time that the caller spends between two reads is no stall.
func (b *downloadBody) Read(p []byte) (int, error) {
	b.stall.Reset(stallTimeout)
	defer b.stall.Stop()
	return b.response.Body.Read(p)
}

// Close implements io.Closer.
func (b *downloadBody) Close() error {
	b.stall.Stop()
	defer b.cancel(nil)
	if b.response == nil {
		return nil
	}
	return b.response.Body.Close()
}

// ErrDownloadFailed means that no update could be downloaded from a URL.
var ErrDownloadFailed = errors.New("cannot download update")

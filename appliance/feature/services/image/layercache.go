package image

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	// maxCachedBytes limits the layers that a box keeps for all failed installations.
	maxCachedBytes = 4 << 30
	// cacheReserveFactor leaves room for the stored and the unpacked image beside a cached layer.
	cacheReserveFactor = 4
	cachedLayerSuffix  = ".layer"
)

// LayerCache keeps the finished layers of a first installation on this box. A failed installation leaves
// no service, whose store could have kept them. The cache only saves time, so its errors are ignored.
// The zero value keeps nothing.
type LayerCache struct {
	Dir string // may have other files too
	// Owner names the installation, which never gets the layers of another. They may be private.
	Owner string
	// HasRoom reports whether Dir can take that many more bytes.
	HasRoom func(bytes int64) bool
}

func (c LayerCache) prefix() string { return digestOfBytes([]byte(c.Owner)).Hex[:32] + "." }

func (c LayerCache) path(blob v1.Descriptor) string {
	return filepath.Join(c.Dir, c.prefix()+blob.Digest.Hex+cachedLayerSuffix)
}

// files returns the cached layers whose names have a prefix.
func (c LayerCache) files(prefix string) (list []os.FileInfo) {
	entries, _ := os.ReadDir(c.Dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) || !strings.HasSuffix(e.Name(), cachedLayerSuffix) {
			continue
		}
		if info, err := e.Info(); err == nil {
			list = append(list, info)
		}
	}
	return list
}

// Clear deletes the layers of the owner.
func (c LayerCache) Clear() {
	for _, f := range c.files(c.prefix()) {
		_ = os.Remove(filepath.Join(c.Dir, f.Name()))
	}
}

// Renew keeps the layers of the owner for a day from now.
func (c LayerCache) Renew() {
	for _, f := range c.files(c.prefix()) {
		_ = os.Chtimes(filepath.Join(c.Dir, f.Name()), time.Time{}, time.Now())
	}
}

// Prune deletes the layers of all owners that are older than a day.
func (c LayerCache) Prune() {
	for _, f := range c.files("") {
		if time.Since(f.ModTime()).Abs() >= unusedLifetime {
			_ = os.Remove(filepath.Join(c.Dir, f.Name()))
		}
	}
}

// open returns nil unless the cache has the blob intact. The files are not synced, so a power cut can
// damage them.
func (c LayerCache) open(blob v1.Descriptor) io.ReadCloser {
	if c.Dir == "" {
		return nil
	}
	f, err := os.Open(c.path(blob))
	if err != nil {
		return nil
	}
	if _, err = io.Copy(io.Discard, newVerifier(f, blob)); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		f.Close()
		return nil
	}
	return f
}

// create begins the copy of a blob of an image that has imageBytes in all. Without room, the result
// discards what it gets.
func (c LayerCache) create(blob v1.Descriptor, imageBytes int64) *cachedDownload {
	if c.Dir == "" || !c.HasRoom(cacheReserveFactor*imageBytes) {
		return &cachedDownload{}
	}
	total := blob.Size
	for _, f := range c.files("") {
		total += f.Size()
	}
	if total > maxCachedBytes || os.MkdirAll(c.Dir, 0o700) != nil {
		return &cachedDownload{}
	}
	f, _ := os.CreateTemp(c.Dir, c.prefix()+"part-*"+cachedLayerSuffix) // nil after an error
	return &cachedDownload{file: f, path: c.path(blob)}
}

// cachedDownload is a blob on its way into a [LayerCache].
type cachedDownload struct {
	file *os.File // nil if the blob is not cached
	path string
}

// Write never fails, because the download must continue without the cache.
func (d *cachedDownload) Write(p []byte) (int, error) {
	if d.file == nil {
		return len(p), nil
	}
	if _, err := d.file.Write(p); err != nil {
		d.discard()
	}
	return len(p), nil
}

// keep adds the complete blob to the cache.
func (d *cachedDownload) keep() {
	if d.file != nil && d.file.Close() == nil && os.Rename(d.file.Name(), d.path) == nil {
		d.file = nil
	}
}

// discard does nothing after keep has succeeded.
func (d *cachedDownload) discard() {
	if d.file != nil {
		d.file.Close()
		_ = os.Remove(d.file.Name())
		d.file = nil
	}
}

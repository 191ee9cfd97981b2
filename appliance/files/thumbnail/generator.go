// Package thumbnail generates thumbnails of users' files in any size, for listings and for phones.
// It caches the most recent results and decodes one file at a time. Each file is decoded in a child
// process, because the input is untrusted and the memory must be returned to the system afterwards.
//
// Package downscale chooses how a file is decoded. Package raster, or package heif together with
// hevc, passes the decoded rows to package resample, which scales them. Package srgb converts them
// to sRGB.
package thumbnail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/downscale"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/resample"
	"redhen/provision/safeimage"
	"redhen/provision/slots"
)

// ErrNoThumbnail indicates that no thumbnail can be generated for this version of a file, because
// it is not an image, is corrupt, or is too large.
var ErrNoThumbnail = errors.New("cannot generate a thumbnail")

const (
	cacheBytes          = 16 << 20 // memory that cached thumbnails may use
	defaultChildTimeout = time.Minute
	maxPhotoBytes       = 100 << 20 // maximum size of a JPEG or HEIC file
	maxStreamedBytes    = 2 << 30   // maximum size of a TIFF, BMP, Photoshop or raw file
	maxOpenFiles        = 4
)

// Config configures a Generator. The zero value is valid.
type Config struct {
	// ChildProgram is the path of a program that calls RunChild when it is started with
	// ChildCommand. If it is empty and the running program is redhen, that program is used. Any
	// other program, such as a test, then decodes in its own process.
	ChildProgram string
	// ChildTimeout is how long a child process may run at the first attempt. Zero means one minute.
	ChildTimeout time.Duration
}

// Generator generates and caches thumbnails. Each box has one Generator. It is safe for concurrent
// use.
type Generator struct {
	cfg           Config
	cache         *lruCache
	openFileSlots chan struct{} // semaphore for files whose first chunk is in memory, so some can load while another is decoded
	decodeLock    chan struct{} // held while a file is decoded
	retries       retryTracker
}

// New returns a Generator, which does not need to be closed.
func New(cfg Config) *Generator {
	cfg.ChildProgram, cfg.ChildTimeout = cmp.Or(cfg.ChildProgram, selfExecutable()), cmp.Or(cfg.ChildTimeout, defaultChildTimeout)
	return &Generator{cfg, newLRUCache(cacheBytes), make(chan struct{}, maxOpenFiles), make(chan struct{}, 1), retryTracker{}}
}

// MayHaveThumbnail reports whether a file with the given name and size in bytes may have a
// thumbnail. It is meant for listings, which must not read file content. The answer can be wrong:
// for example, only videos encoded in HEVC have a thumbnail.
func MayHaveThumbnail(name string, size int64) bool {
	k, _ := filetype.FromName(name)
	return isSupported(k, size)
}

func isSupported(k filetype.Type, size int64) bool {
	switch {
	case !k.CanThumbnail() || size <= 0:
		return false
	case k.Category == filetype.Video:
		return downscale.SupportsHEVC
	case k.MediaType == "image/heic", k.MediaType == "image/heif":
		return downscale.SupportsHEVC && size <= maxPhotoBytes
	case k.MediaType == "image/jpeg":
		return size <= maxPhotoBytes
	case k.MediaType == "image/png", k.MediaType == "image/gif", k.MediaType == "image/webp":
		return size <= safeimage.MaxFileBytes
	}
	return size <= maxStreamedBytes
}

// IsOutdated reports whether the thumbnail that an earlier release generated of a file has the
// wrong colours or rotation. It reads only metadata, and fails only if the file cannot be read.
func IsOutdated(file io.ReaderAt, size int64) (bool, error) {
	src := &errorTrackingFile{file: file, size: size}
	isOutdated := downscale.IsOutdated(io.NewSectionReader(src, 0, size))
	return isOutdated, src.readErr
}

// Generate returns the thumbnail of a file, upright and without metadata. Callers must not modify
// the returned bytes. After any error other than [ErrNoThumbnail], such as [ErrRetryLater] or
// [space.ErrContentUnavailable], a later call may succeed.
func (g *Generator) Generate(ctx context.Context, file *space.File, size Size) (jpeg []byte, err error) {
	k := cacheKey{file.Info().ETag(), size.roundedUp()}
	jpeg, known := g.cache.get(k)
	if !known {
		jpeg, err = g.generateAndCache(ctx, file, k)
	}
	if jpeg == nil && err == nil {
		return nil, ErrNoThumbnail
	}
	return jpeg, err
}

// generateAndCache generates a thumbnail and caches it, or caches the fact that there is none.
func (g *Generator) generateAndCache(ctx context.Context, file *space.File, k cacheKey) ([]byte, error) {
	if _, known := filetype.FromName(file.Info().Name); !known && !file.StartsLocally() {
		return nil, space.ErrContentUnavailable // a listing must not fetch files from other houses to detect their type
	}
	if _, err := g.retries.check(k.retryKey(), time.Now()); err != nil {
		return nil, err
	}
	if err := slots.Acquire(ctx, g.openFileSlots); err != nil {
		return nil, err
	}
	defer releaseSlot(g.openFileSlots)
	if decodable, err := looksDecodable(file); err != nil {
		return nil, err
	} else if !decodable {
		g.cache.put(k, nil)
		return nil, nil
	}
	if err := slots.Acquire(ctx, g.decodeLock); err != nil {
		return nil, err
	}
	defer releaseSlot(g.decodeLock)
	return g.decodeAndCache(ctx, file, k)
}

// decodeAndCache makes one attempt to decode a file, if one is due. The caller holds decodeLock.
func (g *Generator) decodeAndCache(ctx context.Context, file *space.File, k cacheKey) ([]byte, error) {
	if jpeg, known := g.cache.get(k); known { // another request generated it while this one waited
		return jpeg, nil
	}
	factor, err := g.retries.check(k.retryKey(), time.Now())
	if err != nil {
		return nil, err
	}
	jpeg, err := g.decode(ctx, &errorTrackingFile{file: file, size: file.Info().Size}, k.size, time.Duration(factor)*g.cfg.ChildTimeout)
	if isFinal := g.retries.record(k.retryKey(), time.Now(), err); !isFinal {
		return nil, err
	}
	g.cache.put(k, jpeg)
	return jpeg, nil
}

func releaseSlot(slots <-chan struct{}) { <-slots }

// looksDecodable reports whether the first bytes of a file show a format that is worth decoding.
func looksDecodable(file *space.File) (bool, error) {
	info := file.Info()
	head := make([]byte, min(info.Size, filetype.SniffLen))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read a picture: %w", err)
	}
	return isSupported(filetype.Detect(info.Name, head), info.Size), nil
}

// decode generates the thumbnail of src, in a child process if one is configured. It returns nil
// and no error for a file that has no thumbnail.
func (g *Generator) decode(ctx context.Context, src *errorTrackingFile, size Size, timeout time.Duration) (jpeg []byte, err error) {
	if g.cfg.ChildProgram != "" {
		jpeg, err = g.decodeInChild(ctx, src, size, timeout)
	} else {
		jpeg, _ = downscale.Thumbnail(io.NewSectionReader(src, 0, src.size), resample.Size(size)) // the reason for a failure does not matter
	}
	if src.readErr != nil {
		return nil, fmt.Errorf("read a picture: %w", src.readErr)
	}
	return jpeg, err
}

// Package thumbnail makes small pictures of people's files, in any size, for lists and for
// phones. It keeps what it made last, and decodes one file at a time, each in a child
// process: the bytes are strangers', and the memory must come back.
//
// Package shrink chooses how a file is decoded. Packages jfif, and heif with hevc, hand its
// rows to package frame, which scales them; package colour makes them sRGB.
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
)

// ErrNoThumbnail says that no picture can be made of this version of a file: it is none, or
// broken, or too large.
var ErrNoThumbnail = errors.New("no small picture can be made")

const (
	defaultCacheBytes   = 16 << 20
	defaultChildTimeout = time.Minute
	maxPhotoBytes       = 100 << 20 // bytes of a JPEG or HEIC
	maxOpenFiles        = 4
)

// Config is how a Maker works. Zero works.
type Config struct {
	// CacheBytes is how much memory the pictures that are kept may take; 16 MB when zero.
	CacheBytes int
	// ChildProgram is the path of one that calls Serve when it is started with Command. When empty it
	// is the running one if that is redhen; any other, as a test, decodes in its own process.
	ChildProgram string
	// ChildTimeout is how long a child may take; a minute when zero.
	ChildTimeout time.Duration
}

// Generator makes small pictures. A box has one. It is safe for concurrent use.
type Generator struct {
	cfg        Config
	cache      *lruCache
	openSlots  chan struct{} // one for each file whose first chunk is in memory: the next few are fetched meanwhile
	decodeLock chan struct{} // full while a file is decoded
}

// New returns a Maker. It has nothing to close.
func New(cfg Config) *Generator {
	cfg.ChildProgram, cfg.ChildTimeout = cmp.Or(cfg.ChildProgram, selfExecutable()), cmp.Or(cfg.ChildTimeout, defaultChildTimeout)
	return &Generator{cfg, newLRUCache(cmp.Or(cfg.CacheBytes, defaultCacheBytes)), make(chan struct{}, maxOpenFiles), make(chan struct{}, 1)}
}

// MayHaveThumbnail reports whether a file of that name and size in bytes may have a small picture. It is
// for lists, which must not look into files: of films only those in HEVC have one.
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
	}
	return size <= safeimage.MaxBytes
}

// Generate returns the small picture of a file: upright, without metadata. Callers must not change
// its bytes. After any other error than ErrNoThumbnail (that of ctx, space.ErrContentUnavailable) it may be there later.
func (m *Generator) Generate(ctx context.Context, file *space.File, size Size) (jpeg []byte, err error) {
	k := cacheKey{file.Info().ETag(), size.roundedUp()}
	jpeg, known := m.cache.get(k)
	if !known {
		jpeg, err = m.generateAndCache(ctx, file, k)
	}
	if jpeg == nil && err == nil {
		return nil, ErrNoThumbnail
	}
	return jpeg, err
}

// generateAndCache makes a picture and keeps it, or that there is none.
func (m *Generator) generateAndCache(ctx context.Context, file *space.File, k cacheKey) ([]byte, error) {
	if _, known := filetype.FromName(file.Info().Name); !known && !file.IsLocal() {
		return nil, space.ErrContentUnavailable // a list does not fetch files from other houses to see what they are
	}
	if err := acquireSlot(ctx, m.openSlots); err != nil {
		return nil, err
	}
	defer releaseSlot(m.openSlots)
	if decodable, err := looksDecodable(file); err != nil {
		return nil, err
	} else if !decodable {
		m.cache.put(k, nil)
		return nil, nil
	}
	if err := acquireSlot(ctx, m.decodeLock); err != nil {
		return nil, err
	}
	defer releaseSlot(m.decodeLock)
	if jpeg, known := m.cache.get(k); known { // somebody else waited for the same
		return jpeg, nil
	}
	jpeg, err := m.decode(ctx, &trackedFile{file: file, size: file.Info().Size}, k.size)
	if err == nil {
		m.cache.put(k, jpeg)
	}
	return jpeg, err
}

func acquireSlot(ctx context.Context, slots chan<- struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func releaseSlot(slots <-chan struct{}) { <-slots }

// looksDecodable tells by the first bytes of a file whether it is worth a turn.
func looksDecodable(file *space.File) (bool, error) {
	info := file.Info()
	head := make([]byte, min(info.Size, filetype.SniffLen))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read a picture: %w", err)
	}
	return isSupported(filetype.Detect(info.Name, head), info.Size), nil
}

// decode returns nil, and no error, for a file that has no picture.
func (m *Generator) decode(ctx context.Context, src *trackedFile, size Size) (jpeg []byte, err error) {
	if m.cfg.ChildProgram != "" {
		jpeg, err = m.decodeInChild(ctx, src, size)
	} else {
		jpeg, _ = downscale.Thumbnail(io.NewSectionReader(src, 0, src.size), resample.Size(size)) // why there is none changes nothing
	}
	if src.readErr != nil {
		return nil, fmt.Errorf("read a picture: %w", src.readErr)
	}
	return jpeg, err
}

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

// ErrNone says that no picture can be made of this version of a file: it is none, or
// broken, or too large.
var ErrNone = errors.New("no small picture can be made")

const (
	defaultCache    = 16 << 20
	defaultPatience = time.Minute
	maxPhoto        = 100 << 20 // bytes of a JPEG or HEIC
	maxOpened       = 4
)

// Config is how a Maker works. Zero works.
type Config struct {
	// CacheBytes is how much memory the pictures that are kept may take; 16 MB when zero.
	CacheBytes int
	// Program is the path of one that calls Serve when it is started with Command. When empty it
	// is the running one if that is redhen; any other, as a test, decodes in its own process.
	Program string
	// Patience is how long a child may take; a minute when zero.
	Patience time.Duration
}

// Maker makes small pictures. A box has one. It is safe for concurrent use.
type Maker struct {
	cfg    Config
	made   *cache
	opened chan struct{} // one for each file whose first chunk is in memory: the next few are fetched meanwhile
	turn   chan struct{} // full while a file is decoded
}

// New returns a Maker. It has nothing to close.
func New(cfg Config) *Maker {
	cfg.Program, cfg.Patience = cmp.Or(cfg.Program, self()), cmp.Or(cfg.Patience, defaultPatience)
	return &Maker{cfg, newCache(cmp.Or(cfg.CacheBytes, defaultCache)), make(chan struct{}, maxOpened), make(chan struct{}, 1)}
}

// Can reports whether a file of that name and size in bytes may have a small picture. It is
// for lists, which must not look into files: of films only those in HEVC have one.
func Can(name string, size int64) bool {
	k, _ := filetype.OfName(name)
	return can(k, size)
}

func can(k filetype.Kind, size int64) bool {
	switch {
	case !k.Drawn() || size <= 0:
		return false
	case k.Class == filetype.Film:
		return downscale.HEVC
	case k.Media == "image/heic", k.Media == "image/heif":
		return downscale.HEVC && size <= maxPhoto
	case k.Media == "image/jpeg":
		return size <= maxPhoto
	}
	return size <= safeimage.MaxBytes
}

// Of returns the small picture of a file: upright, without metadata. Callers must not change
// its bytes. After any other error than ErrNone (that of ctx, space.ErrOwed) it may be there later.
func (m *Maker) Of(ctx context.Context, file *space.File, size Size) (jpeg []byte, err error) {
	k := key{file.Info().ETag(), size.stepped()}
	jpeg, known := m.made.get(k)
	if !known {
		jpeg, err = m.make(ctx, file, k)
	}
	if jpeg == nil && err == nil {
		return nil, ErrNone
	}
	return jpeg, err
}

// make makes a picture and keeps it, or that there is none.
func (m *Maker) make(ctx context.Context, file *space.File, k key) ([]byte, error) {
	if _, known := filetype.OfName(file.Info().Name); !known && !file.Near() {
		return nil, space.ErrOwed // a list does not fetch files from other houses to see what they are
	}
	if err := enter(ctx, m.opened); err != nil {
		return nil, err
	}
	defer leave(m.opened)
	if worth, err := look(file); err != nil {
		return nil, err
	} else if !worth {
		m.made.put(k, nil)
		return nil, nil
	}
	if err := enter(ctx, m.turn); err != nil {
		return nil, err
	}
	defer leave(m.turn)
	if jpeg, known := m.made.get(k); known { // somebody else waited for the same
		return jpeg, nil
	}
	jpeg, err := m.decode(ctx, &source{file: file, size: file.Info().Size}, k.size)
	if err == nil {
		m.made.put(k, jpeg)
	}
	return jpeg, err
}

func enter(ctx context.Context, room chan<- struct{}) error {
	select {
	case room <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func leave(room <-chan struct{}) { <-room }

// look tells by the first bytes of a file whether it is worth a turn.
func look(file *space.File) (bool, error) {
	info := file.Info()
	head := make([]byte, min(info.Size, filetype.HeadSize))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read a picture: %w", err)
	}
	return can(filetype.Of(info.Name, head), info.Size), nil
}

// decode returns nil, and no error, for a file that has no picture.
func (m *Maker) decode(ctx context.Context, from *source, size Size) (jpeg []byte, err error) {
	if m.cfg.Program != "" {
		jpeg, err = m.inChild(ctx, from, size)
	} else {
		jpeg, _ = downscale.Picture(io.NewSectionReader(from, 0, from.size), resample.Size(size)) // why there is none changes nothing
	}
	if from.err != nil {
		return nil, fmt.Errorf("read a picture: %w", from.err)
	}
	return jpeg, err
}

// Package preview makes small pictures of people's files, in any size, for lists and for
// phones. It decodes one file at a time and keeps what it made last.
package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"redhen/appliance/kind"
	"redhen/appliance/preview/frame"
	"redhen/appliance/preview/shrink"
	"redhen/appliance/space"
	"redhen/provision/picture"
)

// ErrNone says that no picture can be made of this version of a file: it is none, or
// broken, or too large.
var ErrNone = errors.New("no small picture can be made")

const defaultCache = 16 << 20

// Config is how a Maker works. Zero works.
type Config struct {
	// CacheBytes is how much memory the pictures that are kept may take; 16 MB when zero.
	CacheBytes int
}

// Maker makes small pictures. A box has one. It is safe for concurrent use.
type Maker struct {
	turn chan struct{} // full while a file is decoded
	made *cache
}

// New returns a Maker. It has nothing to close.
func New(cfg Config) *Maker {
	return &Maker{turn: make(chan struct{}, 1), made: newCache(cmp.Or(cfg.CacheBytes, defaultCache))}
}

// Can reports whether a file of that name and size in bytes is likely to have a small
// picture. It is for lists, which must not look into files.
func Can(name string, size int64) bool {
	k, _ := kind.OfName(name)
	return can(k, size)
}

func can(k kind.Kind, size int64) bool { return k.Drawn() && size > 0 && size <= picture.MaxBytes }

// Of returns the small picture of a file: upright, without metadata. Callers must not change
// its bytes. After any other error than ErrNone (that of ctx, space.ErrOwed) it may be there later.
func (m *Maker) Of(ctx context.Context, file *space.File, size Size) (jpeg []byte, err error) {
	k := key{file.Info().ETag(), size.stepped()}
	if jpeg, known := m.made.get(k); known {
		return jpeg, noneIfNil(jpeg)
	}
	if err := look(file); err != nil { // before the turn: nobody else waits for these bytes
		return nil, err
	}
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if jpeg, known := m.made.get(k); known { // somebody else waited for the same
		return jpeg, noneIfNil(jpeg)
	}
	from := &source{file: file}
	jpeg, _ = shrink.Picture(io.NewSectionReader(from, 0, file.Info().Size), frame.Size(k.size))
	if from.err != nil {
		return nil, fmt.Errorf("read a picture: %w", from.err)
	}
	m.made.put(k, jpeg)
	return jpeg, noneIfNil(jpeg)
}

func noneIfNil(jpeg []byte) error {
	if jpeg == nil {
		return ErrNone
	}
	return nil
}

// look tells by the first bytes of a file whether it is worth a turn.
func look(file *space.File) error {
	info := file.Info()
	if _, known := kind.OfName(info.Name); !known && !file.Near() {
		return space.ErrOwed // a list does not fetch files from other houses to see what they are
	}
	head := make([]byte, min(info.Size, kind.HeadSize))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read a picture: %w", err)
	}
	if !can(kind.Of(info.Name, head), info.Size) {
		return ErrNone
	}
	return nil
}

// source remembers that a file could not be read, which says nothing about its picture.
type source struct {
	file io.ReaderAt
	err  error
}

func (s *source) ReadAt(b []byte, at int64) (int, error) {
	n, err := s.file.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

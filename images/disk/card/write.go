package card

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrReadBackMismatch says that a card gives back other bytes than were written to it.
var ErrReadBackMismatch = errors.New("the card gives back other bytes than were written")

// ErrCardTooSmall says that an image is larger than the card.
var ErrCardTooSmall = errors.New("the card is too small")

// WriteStage is what Write does at the moment.
type WriteStage string

// The stages, one after the other.
const (
	StageWriting   WriteStage = "writing"
	StageVerifying WriteStage = "reading back"
)

// ProgressFunc is told how far Write is, in bytes; nil is told nothing.
type ProgressFunc func(stage WriteStage, done, size int64)

// ioBlockSize is read and written at once: what a card takes well.
const ioBlockSize = 4 << 20

// WriteImage writes an image of size bytes over what is on target, from its start, and
// reads all of it back. Where target is a plain file it becomes as long as the image.
// With an error target holds nothing that starts. The first bytes are written last, so
// that a card that was pulled too early is no card of ours.
func WriteImage(ctx context.Context, target *os.File, image io.ReaderAt, size int64, progress ProgressFunc) error {
	if progress == nil {
		progress = func(WriteStage, int64, int64) {}
	}
	if err := ensureCapacity(target, size); err != nil {
		return err
	}
	if _, err := target.WriteAt(make([]byte, min(ioBlockSize, size)), 0); err != nil {
		return fmt.Errorf("write card: %w", err)
	}
	st, err := target.Stat()
	if err != nil {
		return fmt.Errorf("write card: %w", err)
	}
	sparse, zeros := st.Mode().IsRegular(), make([]byte, ioBlockSize)
	err = forEachBlock(ctx, image, ioBlockSize, size, func(b []byte, offset int64) error {
		if !sparse || !bytes.Equal(b, zeros[:len(b)]) { // those are there already
			if _, err := target.WriteAt(b, offset); err != nil {
				return err
			}
		}
		progress(StageWriting, offset+int64(len(b)), size)
		return nil
	})
	if err == nil {
		err = forEachBlock(ctx, image, 0, min(ioBlockSize, size), func(b []byte, offset int64) error {
			_, err := target.WriteAt(b, offset)
			return err
		})
	}
	if err == nil {
		err = target.Sync()
	}
	if err != nil {
		return fmt.Errorf("write card: %w", err)
	}
	return verifyReadBack(ctx, target, image, size, progress)
}

// ensureCapacity makes a plain file fit, and asks a device.
func ensureCapacity(target *os.File, size int64) error {
	st, err := target.Stat()
	if err != nil {
		return fmt.Errorf("write card: %w", err)
	}
	if st.Mode().IsRegular() {
		if err := target.Truncate(0); err != nil { // unwritten holes then read as zeros
			return fmt.Errorf("write card: %w", err)
		}
		return target.Truncate(size)
	}
	capacity, err := target.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("write card: %w", err)
	}
	if capacity < size {
		return fmt.Errorf("write card: %d bytes, the image has %d: %w", capacity, size, ErrCardTooSmall)
	}
	return nil
}

// verifyReadBack compares what the card holds with the image.
func verifyReadBack(ctx context.Context, target *os.File, image io.ReaderAt, size int64, progress ProgressFunc) error {
	dropPageCache(target)
	got := make([]byte, ioBlockSize)
	err := forEachBlock(ctx, image, 0, size, func(b []byte, offset int64) error {
		if _, err := target.ReadAt(got[:len(b)], offset); err != nil {
			return err
		}
		if !bytes.Equal(b, got[:len(b)]) {
			return fmt.Errorf("between byte %d and %d: %w", offset, offset+int64(len(b)), ErrReadBackMismatch)
		}
		progress(StageVerifying, offset+int64(len(b)), size)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read card back: %w", err)
	}
	return nil
}

// forEachBlock hands on what image has between two bytes.
func forEachBlock(ctx context.Context, image io.ReaderAt, from, to int64, fn func(b []byte, offset int64) error) error {
	buf := make([]byte, ioBlockSize)
	for offset := from; offset < to; offset += ioBlockSize {
		if err := ctx.Err(); err != nil {
			return err
		}
		b := buf[:min(ioBlockSize, to-offset)]
		if n, err := image.ReadAt(b, offset); n < len(b) {
			return fmt.Errorf("read image: %w", errors.Join(err, io.ErrUnexpectedEOF))
		}
		if err := fn(b, offset); err != nil {
			return err
		}
	}
	return nil
}

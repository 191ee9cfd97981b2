package chunked

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Upload is one on its way.
type Upload struct {
	uploads            *upload.Manager
	owner              ident.AccountID
	clientID, uploadID string // as the app calls it, and as uploads does

	writeLock chan struct{} // held while a part arrives, and while the file ends; guards have
	stored    position      // how far the store is: behind the whole parts may be some of one that broke off

	mu               sync.Mutex // guards what follows
	completeParts    []Part
	interruptCurrent func() // breaks the part off that has the turn
}

// Part is one that has come whole.
type Part struct {
	Name string
	Size int64

	number int64
	end    position
}

// position is an offset in the file, with a checksum of all before it: bytes that come again are compared by it.
type position struct {
	offset   int64
	checksum uint32
}

// Write adds bytes.
func (p *position) Write(b []byte) (int, error) {
	p.offset, p.checksum = p.offset+int64(len(b)), crc32.Update(p.checksum, crc32.IEEETable, b)
	return len(b), nil
}

func (f *Upload) isActive() bool {
	_, err := f.uploads.Progress(f.owner, f.uploadID)
	return err == nil
}

// Discard gives the file up.
func (f *Upload) Discard() {
	_ = f.uploads.Abort(f.owner, f.uploadID) // it may be forgotten already
}

// Parts returns those that have come whole, in order.
func (f *Upload) Parts() []Part {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.completeParts)
}

// acquireLock waits for the turn. An app sends one part at a time: whoever has the turn has lost the line, and not noticed.
func (f *Upload) acquireLock(ctx context.Context, interrupt func()) (release func(), err error) {
	f.mu.Lock()
	if f.interruptCurrent != nil {
		f.interruptCurrent()
	}
	f.mu.Unlock()
	select {
	case f.writeLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	setInterrupt := func(fn func()) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.interruptCurrent = fn
	}
	setInterrupt(interrupt)
	return func() { setInterrupt(nil); <-f.writeLock }, nil
}

// Put takes a part: the next one, or one that has come before. After one that broke off, the next may have another size.
// A part out of order, or with other bytes than before, is space.ErrUploadPartsMismatch, and the file is forgotten.
func (f *Upload) Put(ctx context.Context, name string, body Body) error {
	release, err := f.acquireLock(ctx, body.Interrupt)
	if err != nil {
		return err
	}
	defer release()
	if err = f.receivePart(ctx, name, body); errors.Is(err, space.ErrUploadPartsMismatch) {
		f.Discard()
	}
	return err
}

func (f *Upload) receivePart(ctx context.Context, name string, body io.Reader) error {
	digits, _, _ := strings.Cut(name, "-") // some write the first and the last byte
	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return space.ErrUploadPartsMismatch
	}
	var last Part // the first is number 0 or 1
	for _, p := range f.completeParts {
		if p.number == number {
			return verifyRepeatedPart(last.end, p.end, body)
		}
		last = p
	}
	if number != last.number+1 && number != last.end.offset || len(f.completeParts) == maxPartsPerUpload { // counted, or by their offsets
		return space.ErrUploadPartsMismatch
	}
	end, err := f.storePart(ctx, last.end, body)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.completeParts = append(f.completeParts, Part{name, end.offset - last.end.offset, number, end})
	return nil
}

// verifyRepeatedPart reads a part whose answer did not reach the app.
func verifyRepeatedPart(from, end position, body io.Reader) error {
	if _, err := io.Copy(&from, body); err != nil {
		return errors.Join(space.ErrUploadTruncated, err)
	}
	if from != end {
		return space.ErrUploadPartsMismatch
	}
	return nil
}

// storePart passes over what the store has of a part, hands it the rest, and returns where the part ends.
func (f *Upload) storePart(ctx context.Context, from position, body io.Reader) (position, error) {
	switch _, err := io.CopyN(&from, body, f.stored.offset-from.offset); {
	case err == io.EOF: // the next part has the rest of it
		return from, nil
	case err != nil:
		return from, errors.Join(space.ErrUploadTruncated, err)
	case from != f.stored:
		return from, space.ErrUploadPartsMismatch
	}
	state, err := f.uploads.WritePiece(ctx, f.owner, f.uploadID, f.stored.offset, io.TeeReader(body, &f.stored))
	if state.Offset != f.stored.offset { // the store has lost what it had, or failed
		f.Discard()
	}
	return f.stored, mapUploadError(err)
}

// Finish has name give the whole parts their place, and then forgets the file. A size that is not negative
// is what they must add up to; else space.ErrUploadPartsMismatch.
func (f *Upload) Finish(ctx context.Context, size int64, commit func(manifest.Content) error) error {
	release, err := f.acquireLock(ctx, nil)
	if err != nil {
		return err
	}
	defer release()
	var end position
	if len(f.completeParts) > 0 {
		end = f.completeParts[len(f.completeParts)-1].end
	}
	if end != f.stored || size >= 0 && size != end.offset || size < 0 && len(f.completeParts) == 0 {
		return space.ErrUploadPartsMismatch
	}
	c, err := f.uploads.Flush(f.owner, f.uploadID)
	if err == nil && c.Size != end.offset {
		err = space.ErrUploadPartsMismatch
	}
	if err == nil {
		if err := commit(c); err != nil {
			return err // the app may try another name
		}
	}
	f.Discard()
	return mapUploadError(err)
}

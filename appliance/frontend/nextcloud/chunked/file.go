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

// File is one on its way.
type File struct {
	uploads   *upload.Uploads
	owner     ident.AccountID
	id, bytes string // as the app calls it, and as uploads does

	turn chan struct{} // held while a part arrives, and while the file ends; guards have
	have place         // how far the store is: behind the whole parts may be some of one that broke off

	mu       sync.Mutex // guards what follows
	whole    []Part
	arriving func() // breaks the part off that has the turn
}

// Part is one that has come whole.
type Part struct {
	Name string
	Size int64

	number int64
	end    place
}

// place is an offset in the file, with a checksum of all before it: bytes that come again are compared by it.
type place struct {
	at  int64
	sum uint32
}

// Write adds bytes.
func (p *place) Write(b []byte) (int, error) {
	p.at, p.sum = p.at+int64(len(b)), crc32.Update(p.sum, crc32.IEEETable, b)
	return len(b), nil
}

func (f *File) alive() bool {
	_, err := f.uploads.Look(f.owner, f.bytes)
	return err == nil
}

// Forget gives the file up.
func (f *File) Forget() {
	_ = f.uploads.Stop(f.owner, f.bytes) // it may be forgotten already
}

// Parts returns those that have come whole, in order.
func (f *File) Parts() []Part {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.whole)
}

// take waits for the turn. An app sends one part at a time: whoever has the turn has lost the line, and not noticed.
func (f *File) take(ctx context.Context, interrupt func()) (release func(), err error) {
	f.mu.Lock()
	if f.arriving != nil {
		f.arriving()
	}
	f.mu.Unlock()
	select {
	case f.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	note := func(fn func()) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.arriving = fn
	}
	note(interrupt)
	return func() { note(nil); <-f.turn }, nil
}

// Put takes a part: the next one, or one that has come before. After one that broke off, the next may have another size.
// A part out of order, or with other bytes than before, is space.ErrParts, and the file is forgotten.
func (f *File) Put(ctx context.Context, name string, body Body) error {
	release, err := f.take(ctx, body.Break)
	if err != nil {
		return err
	}
	defer release()
	if err = f.put(ctx, name, body); errors.Is(err, space.ErrParts) {
		f.Forget()
	}
	return err
}

func (f *File) put(ctx context.Context, name string, body io.Reader) error {
	digits, _, _ := strings.Cut(name, "-") // some write the first and the last byte
	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return space.ErrParts
	}
	var last Part // the first is number 0 or 1
	for _, p := range f.whole {
		if p.number == number {
			return again(last.end, p.end, body)
		}
		last = p
	}
	if number != last.number+1 && number != last.end.at || len(f.whole) == maxParts { // counted, or by their offsets
		return space.ErrParts
	}
	end, err := f.store(ctx, last.end, body)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.whole = append(f.whole, Part{name, end.at - last.end.at, number, end})
	return nil
}

// again reads a part whose answer did not reach the app.
func again(from, end place, body io.Reader) error {
	if _, err := io.Copy(&from, body); err != nil {
		return errors.Join(space.ErrCut, err)
	}
	if from != end {
		return space.ErrParts
	}
	return nil
}

// store passes over what the store has of a part, hands it the rest, and returns where the part ends.
func (f *File) store(ctx context.Context, from place, body io.Reader) (place, error) {
	switch _, err := io.CopyN(&from, body, f.have.at-from.at); {
	case err == io.EOF: // the next part has the rest of it
		return from, nil
	case err != nil:
		return from, errors.Join(space.ErrCut, err)
	case from != f.have:
		return from, space.ErrParts
	}
	state, err := f.uploads.Piece(ctx, f.owner, f.bytes, f.have.at, io.TeeReader(body, &f.have))
	if state.At != f.have.at { // the store has lost what it had, or failed
		f.Forget()
	}
	return f.have, known(err)
}

// End has name give the whole parts their place, and then forgets the file. A size that is not negative
// is what they must add up to; else space.ErrParts.
func (f *File) End(ctx context.Context, size int64, name func(manifest.Content) error) error {
	release, err := f.take(ctx, nil)
	if err != nil {
		return err
	}
	defer release()
	var end place
	if len(f.whole) > 0 {
		end = f.whole[len(f.whole)-1].end
	}
	if end != f.have || size >= 0 && size != end.at || size < 0 && len(f.whole) == 0 {
		return space.ErrParts
	}
	c, err := f.uploads.Rest(f.owner, f.bytes)
	if err == nil && c.Size != end.at {
		err = space.ErrParts
	}
	if err == nil {
		if err := name(c); err != nil {
			return err // the app may try another name
		}
	}
	f.Forget()
	return known(err)
}

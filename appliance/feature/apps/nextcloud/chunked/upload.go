package chunked

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/provision/ident"
	"redhen/provision/slots"
	"redhen/raftnode/storage/manifest"
)

// ErrMissingParts indicates that the box lacks the parts that precede a part, for example because
// they went to another house. It matches [space.ErrUploadPartsMismatch].
var ErrMissingParts = fmt.Errorf("chunked: earlier parts are missing: %w", space.ErrUploadPartsMismatch)

// Upload is a chunked upload of one file that is in progress.
type Upload struct {
	uploadManager            *upload.Manager
	owner                    ident.AccountID
	clientUploadID, uploadID string // the ID that the app chose for this upload, and the upload's ID in upload.Manager

	writeLock chan struct{}     // held while receiving a part or finishing; guards storedEnd and storedSHA1
	storedEnd checksummedOffset // end of the stored bytes; may include an interrupted part
	// storedSHA1 is the hash of the stored bytes. rclone sends that checksum, and would time out
	// while the box reads a large file again. It is nil if an older release began the upload.
	storedSHA1 hash.Hash

	mu               sync.Mutex // guards the fields below
	completeParts    []Part
	declared         http.Header // what earlier requests have said about the whole file
	lastContact      time.Time
	interruptCurrent func() // aborts the request that holds writeLock
}

// Part is a part of an upload that has been received completely.
type Part struct {
	Name   string            `json:"name"`
	Size   int64             `json:"size"`
	Number int64             `json:"n"` // the number with which Name begins
	End    checksummedOffset `json:"end"`
}

// checksummedOffset is an offset in the file, together with the checksum of all bytes before it. The
// checksum is used to verify bytes that are sent again.
type checksummedOffset struct {
	Offset   int64  `json:"at"`
	Checksum uint32 `json:"crc"`
}

// Write advances the offset by len(b) and adds b to the checksum.
func (o *checksummedOffset) Write(b []byte) (int, error) {
	o.Offset, o.Checksum = o.Offset+int64(len(b)), crc32.Update(o.Checksum, crc32.IEEETable, b)
	return len(b), nil
}

// isActive reports whether the underlying upload still exists and has not failed.
func (u *Upload) isActive() bool {
	_, err := u.uploadManager.Progress(u.owner, u.uploadID)
	return err == nil
}

// Discard ends the upload and discards its parts.
func (u *Upload) Discard() {
	_ = u.uploadManager.Abort(u.owner, u.uploadID) // it may have been stopped already
}

// Parts returns the completely received parts, in order.
func (u *Upload) Parts() []Part {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.completeParts)
}

// acquireLock interrupts the request that is sending a part of this upload, if any, and waits for
// the upload's write lock. An app sends one part at a time, so a request that still holds the lock
// has lost its connection without noticing. interrupt is the function with which the next caller
// can interrupt this one.
func (u *Upload) acquireLock(ctx context.Context, interrupt func()) (release func(), err error) {
	u.mu.Lock()
	if u.interruptCurrent != nil {
		u.interruptCurrent()
	}
	u.mu.Unlock()
	if err := slots.Acquire(ctx, u.writeLock); err != nil {
		return nil, err
	}
	setInterrupt := func(fn func()) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.interruptCurrent = fn
	}
	setInterrupt(interrupt)
	return func() { setInterrupt(nil); <-u.writeLock }, nil
}

// Put receives a part, which must be the next part or a repetition of an earlier one. After an
// interrupted part, the next attempt may have a different size. The part is durable when Put
// returns nil.
//
// If a part is out of order, or its bytes differ from those sent before, Put discards the upload
// and returns [space.ErrUploadPartsMismatch].
func (u *Upload) Put(ctx context.Context, name string, body PartBody) error {
	release, err := u.acquireLock(ctx, body.InterruptRead)
	if err != nil {
		return err
	}
	defer release()
	if err = u.receivePart(ctx, name, body.Header, body); errors.Is(err, space.ErrUploadPartsMismatch) {
		u.Discard()
	} else if err == nil {
		u.RecordContact()
	}
	return err
}

func (u *Upload) receivePart(ctx context.Context, name string, h http.Header, body io.Reader) error {
	digits, _, _ := strings.Cut(name, "-") // some apps name a part by its first and last byte
	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || len(name) > maxPartNameBytes {
		return space.ErrUploadPartsMismatch
	}
	var last Part // the previous part; zero if there is none, so the first part may have number 0 or 1
	for _, p := range u.completeParts {
		if p.Number == number {
			return verifyRepeatedPart(last.End, p.End, body)
		}
		last = p
	}
	if number != last.Number+1 && number != last.End.Offset { // parts are numbered in sequence or by offset
		return ErrMissingParts
	}
	if len(u.completeParts) == maxPartsPerUpload {
		return space.ErrUploadPartsMismatch
	}
	verifier := newPartVerifier(h)
	end, err := u.storePart(ctx, last.End, io.TeeReader(body, verifier))
	if err := cmp.Or(err, checkPartRange(name, h, last.End.Offset, end.Offset)); err != nil {
		return err
	}
	u.declare(h, verifier)
	return u.commitPart(ctx, Part{name, end.Offset - last.End.Offset, number, end})
}

// verifyRepeatedPart checks that a part that the app sends again has the same bytes as before. from
// and end are the offsets and checksums at which the part started and ended the first time. An app
// repeats a part if the response did not reach it.
func verifyRepeatedPart(from, end checksummedOffset, body io.Reader) error {
	if _, err := io.Copy(&from, body); err != nil {
		return errors.Join(space.ErrUploadTruncated, err)
	}
	if from != end {
		return space.ErrUploadPartsMismatch
	}
	return nil
}

// storePart stores the part in body, which starts at the position from, and returns its end
// position. If an interrupted attempt has already stored some of the bytes, it verifies and skips
// those.
func (u *Upload) storePart(ctx context.Context, from checksummedOffset, body io.Reader) (checksummedOffset, error) {
	switch _, err := io.CopyN(&from, body, u.storedEnd.Offset-from.Offset); {
	case err == io.EOF: // a resent part ends within the bytes already stored; the next part resends the rest
		return from, nil
	case err != nil:
		return from, errors.Join(space.ErrUploadTruncated, err)
	case from != u.storedEnd:
		return from, space.ErrUploadPartsMismatch
	}
	if u.storedSHA1 != nil {
		body = io.TeeReader(body, u.storedSHA1)
	}
	state, err := u.uploadManager.WritePiece(ctx, u.owner, u.uploadID, u.storedEnd.Offset, io.TeeReader(body, &u.storedEnd))
	if state.Offset != u.storedEnd.Offset { // the store has lost its bytes, or has failed
		u.Discard()
	}
	return u.storedEnd, mapUploadError(err)
}

// Finish calls commit to store the received parts as a named file, and then discards the upload.
// The parts must match every length and checksum in h, the header of the final request, and in
// earlier requests. Otherwise the error is [integrity.ErrMismatch] or [space.ErrUploadPartsMismatch].
func (u *Upload) Finish(ctx context.Context, files *space.FS, h http.Header, commit func(manifest.Content) error) error {
	release, err := u.acquireLock(ctx, nil)
	if err != nil {
		return err
	}
	defer release()
	var end checksummedOffset
	if len(u.completeParts) > 0 {
		end = u.completeParts[len(u.completeParts)-1].End
	}
	if end != u.storedEnd {
		return space.ErrUploadPartsMismatch
	}
	verifier, err := u.newFileVerifier(h) // before the staging, whose duration is not the client's delay
	if err != nil {
		return err
	}
	defer u.RecordContact() // the client may have to repeat this request
	c, err := u.uploadManager.StageReceivedBytes(ctx, u.owner, u.uploadID)
	if errors.Is(err, upload.ErrBusy) || err != nil && ctx.Err() != nil {
		return mapUploadError(err) // keep the upload for the next attempt
	}
	if err == nil && c.Size != end.Offset {
		err = space.ErrUploadPartsMismatch
	}
	if err == nil {
		content := files.OpenStaged(ctx, c)
		defer content.Close()
		if err = verifier.VerifyStored(content, c.Size, u.storedSHA1); err == nil {
			err = commit(c)
		}
		if err != nil && (!errors.Is(err, integrity.ErrMismatch) || errors.Is(err, integrity.ErrWrongLength)) {
			return err // keep the upload, because the app may send more parts or retry with another file name
		}
	}
	u.Discard()
	return mapUploadError(err)
}

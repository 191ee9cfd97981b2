package chunksync

import (
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// maxMessageSize is the largest frame in bytes; chunks and files follow their records as plain bytes.
const maxMessageSize = 64 << 10

// maxFileNameLength is the longest name of an offered file, in bytes.
const maxFileNameLength = 255

// responseCode is what came of a question. The numbers are part of the protocol.
type responseCode uint8

const (
	codeOK              responseCode = 1
	codeMissing         responseCode = 2 // the chunk or file is not here
	codeDiskFull        responseCode = 3
	codeContentMismatch responseCode = 4 // the bytes are not those named
	codeFailed          responseCode = 5
	codeBusy            responseCode = 6
	codeKeepalive       responseCode = 7 // not an answer: we are at it
)

// toError returns the error that a code stands for.
func (c responseCode) toError() error {
	switch c {
	case codeOK:
		return nil
	case codeMissing:
		return chunk.ErrMissing
	case codeDiskFull:
		return permanentError{ErrPeerDiskFull}
	case codeContentMismatch:
		return ErrContentMismatch
	case codeFailed:
		return permanentError{ErrPeerFailed}
	case codeBusy:
		return ErrPeerBusy
	}
	return permanentError{fmt.Errorf("%w: code %d", errProtocolViolation, c)}
}

// codeForError returns the code that tells of the chunk store's error.
func codeForError(err error) responseCode {
	switch {
	case err == nil:
		return codeOK
	case errors.Is(err, chunk.ErrMissing), errors.Is(err, chunk.ErrDamaged):
		return codeMissing
	case errors.Is(err, chunk.ErrDiskFull):
		return codeDiskFull
	case errors.Is(err, chunk.ErrInvalidContent):
		return codeContentMismatch
	}
	return codeFailed
}

// chunkRequest asks for chunks: in have whether they are there, to be kept for a time; in
// chunk-get for the bytes of one.
type chunkRequest struct {
	Hashes      []chunk.Hash `cbor:"1,keyasint"`
	LeaseMillis int64        `cbor:"2,keyasint,omitempty"` // milliseconds
}

func (q chunkRequest) validate() error {
	if len(q.Hashes) == 0 || len(q.Hashes) > maxHashesPerRequest {
		return fmt.Errorf("%w: question for %d chunks", errProtocolViolation, len(q.Hashes))
	}
	if q.LeaseMillis < 0 || q.LeaseMillis > maxLeaseDuration.Milliseconds() {
		return fmt.Errorf("%w: lease of %v ms", errProtocolViolation, q.LeaseMillis)
	}
	return nil
}

// leaseExpiry returns when the lease ends.
func (q chunkRequest) leaseExpiry(now time.Time) int64 { return now.UnixMilli() + q.LeaseMillis }

// response tells what came of a question about the chunk or file. In chunk-get and file, Size
// bytes follow when the code is codeOK.
type response struct {
	Code    responseCode `cbor:"1,keyasint"`
	Hash    chunk.Hash   `cbor:"2,keyasint"`
	Size    int64        `cbor:"3,keyasint,omitempty"`
	Present []bool       `cbor:"4,keyasint,omitempty"` // have: in the order of the question
}

func (a response) validate() error {
	if a.Code == 0 || a.Size < 0 || len(a.Present) > maxHashesPerRequest {
		return fmt.Errorf("%w: answer with code %d, size %d", errProtocolViolation, a.Code, a.Size)
	}
	return nil
}

// chunkHeader precedes the bytes of a chunk in chunk-put.
type chunkHeader struct {
	Hash  chunk.Hash    `cbor:"1,keyasint"`
	Size  int64         `cbor:"2,keyasint"`
	Space ident.ShardID `cbor:"3,keyasint,omitempty"` // level 2
}

func (a chunkHeader) validate() error {
	if a.Size <= 0 || a.Size > chunk.MaxSize {
		return fmt.Errorf("%w: chunk of %d bytes", errProtocolViolation, a.Size)
	}
	return nil
}

// fileRequest asks for the bytes of a file from a position to its end.
type fileRequest struct {
	Name   string `cbor:"1,keyasint"`
	Offset int64  `cbor:"2,keyasint,omitempty"`
}

func (q fileRequest) validate() error {
	if q.Name == "" || len(q.Name) > maxFileNameLength || q.Offset < 0 {
		return fmt.Errorf("%w: file name of %d bytes, position %d", errProtocolViolation, len(q.Name), q.Offset)
	}
	return nil
}

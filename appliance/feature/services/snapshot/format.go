package snapshot

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"strings"

	"github.com/klauspost/compress/zstd"

	"redhen/provision/wire"
)

const (
	pageSize      = 4096
	pagesPerBlock = 64 // the bits of a mask
	blockSize     = pageSize * pagesPerBlock

	maxFileSize   = 1 << 50
	maxPathLength = 64 << 10
	maxRecordSize = 1 << 20
	maxWindowSize = 1 << 20 // of zstd
	idsPerService = 1 << 16
)

// operation is the kind of a record. DESIGN.md specifies each of them.
type operation uint8

const (
	opHeader operation = iota + 1
	opFile
	opRemove
	opPages
	opLink
	opMkdir
	opSymlink
	opAttributes
	opEnd
)

// record is one step of a delta. A path is a byte string, because it need not be valid UTF-8.
type record struct {
	Op         operation  `cbor:"1,keyasint"`
	Path       []byte     `cbor:"2,keyasint,omitempty"`
	Slot       int        `cbor:"3,keyasint,omitempty"`
	Size       int64      `cbor:"4,keyasint,omitempty"`
	Block      int64      `cbor:"5,keyasint,omitempty"`
	Written    uint64     `cbor:"6,keyasint,omitempty"` // a mask of the pages in Data
	Zeroed     uint64     `cbor:"7,keyasint,omitempty"` // a mask of the pages that become holes
	Data       []byte     `cbor:"8,keyasint,omitempty"` // pages, or the target of a symbolic link
	Attributes attributes `cbor:"9,keyasint,omitzero"`
	Header     header     `cbor:"10,keyasint,omitzero"`
}

type attributes struct {
	Mode        uint16 `cbor:"1,keyasint,omitempty"` // the twelve permission bits
	UID         uint16 `cbor:"2,keyasint,omitempty"`
	GID         uint16 `cbor:"3,keyasint,omitempty"`
	Nanoseconds uint32 `cbor:"4,keyasint,omitempty"`
	Seconds     int64  `cbor:"5,keyasint,omitempty"` // the modification time
}

type header struct {
	ID       uint64 `cbor:"1,keyasint"`
	Previous uint64 `cbor:"2,keyasint"`
	Label    Label  `cbor:"3,keyasint"`
}

func (r *record) isValid() bool {
	switch r.Op {
	case opHeader, opEnd:
		return true
	case opFile:
		return r.Size >= 0 && r.Size <= maxFileSize && (len(r.Path) == 0 || isValidPath(r.Path))
	case opPages:
		return r.Block >= 0 && r.Block < maxFileSize/blockSize && r.Written&r.Zeroed == 0 &&
			len(r.Data) == bits.OnesCount64(r.Written)*pageSize
	case opRemove, opLink, opMkdir, opSymlink, opAttributes:
		return isValidPath(r.Path) && len(r.Data) < pageSize && r.Attributes.Mode <= 0o7777 && r.Attributes.Nanoseconds < 1e9
	}
	return false
}

func isValidPath(path []byte) bool {
	for name := range strings.SplitSeq(string(path), "/") {
		if name == "" || name == "." || name == ".." || strings.Contains(name, "\x00") {
			return false
		}
	}
	return len(path) <= maxPathLength
}

// errStop ends [readObject] early, without an error.
var errStop = errors.New("stop reading")

// readObject passes the valid records of an object to apply. It returns [ErrDamaged] if the object
// is missing or malformed, but not if the store fails to deliver it.
func readObject(ctx context.Context, store Store, o object, apply func(*record) error) error {
	body, err := store.Open(ctx, o.name())
	if errors.Is(err, fs.ErrNotExist) {
		return o.damaged(err)
	} else if err != nil {
		return err
	}
	defer body.Close()
	source := &errorRecorder{Reader: body}
	decoder, err := zstd.NewReader(source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindowSize))
	if err != nil {
		return err
	}
	defer decoder.Close()
	records := bufio.NewReader(decoder)
	for isFirst := true; ctx.Err() == nil; isFirst = false {
		var r record
		err := wire.Read(records, maxRecordSize, &r)
		if err == nil && r.Op == opEnd && !isFirst {
			if _, err = records.ReadByte(); err == io.EOF { // this verifies the last checksum
				return apply(&r)
			}
		}
		isHeader := r.Op == opHeader && r.Header.ID == o.ID && r.Header.Previous == o.Previous
		if err != nil || !r.isValid() || r.Op == opEnd || isFirst != isHeader {
			return cmp.Or(source.err, o.damaged(cmp.Or(err, errInvalidRecord)))
		}
		switch err := apply(&r); {
		case err == errStop:
			return nil
		case errors.Is(err, errInvalidRecord):
			return o.damaged(err)
		case err != nil:
			return fmt.Errorf("apply snapshot %d: %w", o.seq, err)
		}
	}
	return ctx.Err()
}

var errInvalidRecord = errors.New("invalid record")

// errorRecorder is a reader that remembers why its source failed.
type errorRecorder struct {
	io.Reader
	err error
}

func (r *errorRecorder) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// Package selfupdate is redhen as one file on an ordinary Linux, and how it follows releases
// there. The program of a release bears a Stamp. The installed one, which only root can
// change, is the Starter: it runs the newest that the box has put into its Folder, and
// goes back from one that does not do well.
//
// A starter stays for years while releases come and go, so the form of a stamp and the
// names in the folder are frozen.
package selfupdate

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"redhen/images/layout"
)

// Stamp is what the program of a release says of itself.
type Stamp struct {
	layout.ReleaseInfo
	TrustedKeys []ed25519.PublicKey `json:"keys"` // whose updates it installs
}

// A stamp follows the last byte of a program, where no loader looks:
//
//	the Stamp as JSON, of which unknown fields are passed over
//	the SHA-256 of the program and that JSON
//	the length of the JSON: 2 bytes, big-endian
//	"redhen stamp 1\n"
const (
	stampMagic = "redhen stamp 1\n"
	footerSize = int64(sha256.Size + 2 + len(stampMagic))
)

// The errors of ReadStamp.
var (
	ErrNoStamp = errors.New("the program is of no release")
	ErrCorrupt = errors.New("the program is damaged")
)

// SelfExePath is the file of the program that runs, whatever became of its name.
const SelfExePath = "/proc/self/exe"

// stampFooter is the end of a stamped program.
type stampFooter struct {
	jsonStart, jsonEnd int64 // of the JSON
	checksum           []byte
}

// readFooter finds the stamp in a file of a size.
func readFooter(r io.ReaderAt, size int64) (stampFooter, error) {
	if size < footerSize {
		return stampFooter{}, ErrNoStamp
	}
	b, to := make([]byte, footerSize), size-footerSize
	if _, err := r.ReadAt(b, to); err != nil {
		return stampFooter{}, err
	}
	if !bytes.HasSuffix(b, []byte(stampMagic)) {
		return stampFooter{}, ErrNoStamp
	}
	from := to - int64(binary.BigEndian.Uint16(b[sha256.Size:]))
	if from < 0 {
		return stampFooter{}, ErrCorrupt
	}
	return stampFooter{from, to, b[:sha256.Size]}, nil
}

// ReadStamp returns the stamp of a program after it has seen that every byte is as it was
// stamped. That finds rot, not forgery: what vouches for a program is the signature of the
// update file in which it came.
func ReadStamp(path string) (Stamp, error) {
	f, err := os.Open(path)
	if err != nil {
		return Stamp{}, fmt.Errorf("read stamp: %w", err)
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return Stamp{}, fmt.Errorf("read stamp: %w", err)
	}
	s, err := readStampFrom(f, size)
	if err != nil {
		return Stamp{}, fmt.Errorf("read stamp of %s: %w", path, err)
	}
	return s, nil
}

func readStampFrom(r io.ReaderAt, size int64) (s Stamp, err error) {
	footer, err := readFooter(r, size)
	if err != nil {
		return s, err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(r, 0, footer.jsonEnd)); err != nil {
		return s, err
	}
	text := io.NewSectionReader(r, footer.jsonStart, footer.jsonEnd-footer.jsonStart)
	if !bytes.Equal(sum.Sum(nil), footer.checksum) || json.NewDecoder(text).Decode(&s) != nil {
		return Stamp{}, ErrCorrupt
	}
	return s, nil
}

// ApplyTo returns a program with this stamp, in the place of one that it had.
func (s Stamp) ApplyTo(program []byte) ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("stamp: %w", err)
	}
	if len(text) >= 1<<16 {
		return nil, fmt.Errorf("stamp: %d bytes are too many", len(text))
	}
	if old, err := readFooter(bytes.NewReader(program), int64(len(program))); err == nil {
		program = program[:old.jsonStart]
	}
	b := append(bytes.Clone(program), text...)
	sum := sha256.Sum256(b)
	b = binary.BigEndian.AppendUint16(append(b, sum[:]...), uint16(len(text)))
	return append(b, stampMagic...), nil
}

// Package bundle is the file by which a box gets a new system: a signed list of the
// files of one slot, and then the files. Nothing in it is used before the signature
// of the list is verified, and no file before its hash is.
package bundle

import (
	"compress/gzip"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"strings"

	"redhen/images/layout"
	"redhen/provision/wire"
)

// A bundle is
//
//	"redhen update 1\n"
//	the Header, a frame of CBOR (see provision/wire)
//	an Ed25519 signature of all before it, behind signingContext; zeros: unsigned
//	the files in their order, one after the other, as one gzip stream
const (
	magicPrefix    = "redhen update "
	magicV1        = magicPrefix + "1\n"
	signingContext = "redhen update file\x00"
)

// Limits of what is read.
const (
	MaxHeaderSize    = 256 << 10
	MaxFiles         = 1500
	MaxBootFilesSize = 80 << 20 // of all files for the FAT together
	maxNameLen       = 128
	maxCmdlineLen    = 2048 // of a kernel's command line, which takes no more
)

// RootFileName is the name of the root's squashfs; all other names are below BootFilePrefix, and
// go to the slot's folder on the FAT.
const (
	RootFileName   = "root"
	BootFilePrefix = "boot/"
)

// The errors of Open and Files.
var (
	ErrNotBundle    = errors.New("this is no update file")
	ErrNewerFormat  = errors.New("the update file is of a newer format")
	ErrUnsigned     = errors.New("the update file is not signed")
	ErrBadSignature = errors.New("the update file is signed by somebody else, or was changed")
	ErrCorrupt      = errors.New("the update file is damaged")
)

// Header says what a bundle is.
type Header struct {
	Board    layout.Board   `cbor:"1,keyasint"`
	Release  string         `cbor:"2,keyasint"` // for people
	Number   uint64         `cbor:"3,keyasint"` // a later release has a larger one
	Level    uint64         `cbor:"4,keyasint"` // highest format level that the release understands
	Cmdlines KernelCmdlines `cbor:"5,keyasint"`
	Files    []File         `cbor:"6,keyasint"`
}

// KernelCmdlines are the kernel's command lines.
type KernelCmdlines struct {
	UEFISlotA string `cbor:"1,keyasint"`
	UEFISlotB string `cbor:"2,keyasint"`
	PiSlotA   string `cbor:"3,keyasint,omitempty"`
	PiSlotB   string `cbor:"4,keyasint,omitempty"`
}

// ForUEFI is the line for a slot that UEFI starts.
func (l KernelCmdlines) ForUEFI(s layout.Slot) string {
	if s == layout.SlotB {
		return l.UEFISlotB
	}
	return l.UEFISlotA
}

// ForPi is the line for a slot that the firmware of a Raspberry Pi starts.
func (l KernelCmdlines) ForPi(s layout.Slot) string {
	if s == layout.SlotB {
		return l.PiSlotB
	}
	return l.PiSlotA
}

// File is one file of a bundle.
type File struct {
	Name   string   `cbor:"1,keyasint"`
	Size   int64    `cbor:"2,keyasint"`
	SHA256 [32]byte `cbor:"3,keyasint"` // SHA-256
}

// BootPath returns the name below the slot's folder of a file for the FAT.
func (f File) BootPath() (string, bool) { return strings.CutPrefix(f.Name, BootFilePrefix) }

// validate refuses what no box could use.
func (h *Header) validate() error {
	if err := h.Board.Validate(); err != nil {
		return err
	}
	if h.Release == "" || len(h.Release) > maxNameLen || h.Number == 0 || len(h.Files) == 0 || len(h.Files) > MaxFiles {
		return errors.New("a field is out of its limits")
	}
	for _, line := range []string{h.Cmdlines.UEFISlotA, h.Cmdlines.UEFISlotB, h.Cmdlines.PiSlotA, h.Cmdlines.PiSlotB} {
		if len(line) > maxCmdlineLen || strings.ContainsAny(line, "\r\n\x00") {
			return errors.New("a command line is out of its limits")
		}
	}
	seen := map[string]bool{}
	boot := int64(0)
	for _, f := range h.Files {
		name, isBoot := f.BootPath()
		if key := strings.ToLower(f.Name); seen[key] {
			return fmt.Errorf("%q is there twice", f.Name)
		} else {
			seen[key] = true
		}
		switch {
		case f.Size < 0 || len(f.Name) > maxNameLen:
			return fmt.Errorf("%q is out of its limits", f.Name)
		case f.Name == RootFileName && f.Size <= layout.RootSize:
		case isBoot && fs.ValidPath(name) && name != "." && !strings.ContainsAny(name, `\:*?"<>|`):
			boot += f.Size
		default:
			return fmt.Errorf("%q is no file of a slot", f.Name)
		}
		if boot > MaxBootFilesSize {
			return errors.New("the files for the FAT are too large")
		}
	}
	if !seen[RootFileName] || !seen[BootFilePrefix+layout.KernelFile] {
		return errors.New("root or kernel is missing")
	}
	return nil
}

// Write writes a bundle, signed with key, or unsigned when that is nil. open gives each
// file of the header.
func Write(w io.Writer, h Header, key ed25519.PrivateKey, open func(name string) (io.ReadCloser, error)) error {
	if err := h.validate(); err != nil {
		return fmt.Errorf("write update file: %w", err)
	}
	head := &strings.Builder{}
	head.WriteString(magicV1)
	if err := wire.Write(head, h); err != nil {
		return fmt.Errorf("write update file: %w", err)
	}
	sig := make([]byte, ed25519.SignatureSize)
	if key != nil {
		sig = ed25519.Sign(key, []byte(signingContext+head.String()))
	}
	if _, err := io.WriteString(w, head.String()+string(sig)); err != nil {
		return fmt.Errorf("write update file: %w", err)
	}
	z, err := gzip.NewWriterLevel(w, gzip.BestSpeed) // the root is compressed already
	if err != nil {
		return fmt.Errorf("write update file: %w", err)
	}
	for _, f := range h.Files {
		if err := copyFile(z, f, open); err != nil {
			return fmt.Errorf("write update file: %s: %w", f.Name, err)
		}
	}
	if err := z.Close(); err != nil {
		return fmt.Errorf("write update file: %w", err)
	}
	return nil
}

func copyFile(w io.Writer, f File, open func(name string) (io.ReadCloser, error)) error {
	r, err := open(f.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(w, sum), r)
	if err == nil && (n != f.Size || [32]byte(sum.Sum(nil)) != f.SHA256) {
		err = errors.New("it is not what the list says")
	}
	return err
}

// Reader reads a bundle. Its header is verified.
type Reader struct {
	Header
	r io.Reader
}

// Open reads the head of a bundle and verifies that one of keys signed it. The errors
// are those above, or that of r.
func Open(r io.Reader, keys ...ed25519.PublicKey) (*Reader, error) {
	b := make([]byte, len(magicV1))
	if _, err := io.ReadFull(r, b); err != nil || !strings.HasPrefix(string(b), magicPrefix) {
		return nil, classifyReadError(err, ErrNotBundle)
	}
	if string(b) != magicV1 {
		return nil, ErrNewerFormat
	}
	frame, err := wire.ReadFrame(r, MaxHeaderSize)
	if err != nil {
		return nil, classifyReadError(err, ErrCorrupt)
	}
	sig := make([]byte, ed25519.SignatureSize)
	if _, err := io.ReadFull(r, sig); err != nil {
		return nil, classifyReadError(err, ErrCorrupt)
	}
	head := &strings.Builder{}
	head.WriteString(signingContext + magicV1)
	wire.WriteFrame(head, frame) // never fails: it was a frame
	if err := verifySignature([]byte(head.String()), sig, keys); err != nil {
		return nil, err
	}
	d := &Reader{r: r}
	if err := wire.Unmarshal(frame, &d.Header); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if err := d.validate(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return d, nil
}

func verifySignature(head, sig []byte, keys []ed25519.PublicKey) error {
	if string(sig) == string(make([]byte, len(sig))) {
		return ErrUnsigned
	}
	for _, k := range keys {
		if len(k) == ed25519.PublicKeySize && ed25519.Verify(k, head, sig) {
			return nil
		}
	}
	return ErrBadSignature
}

// classifyReadError tells the end of the file, which is the file's fault, from other errors.
func classifyReadError(err, formatErr error) error {
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, wire.ErrTooLarge) {
		return formatErr
	}
	return fmt.Errorf("read update file: %w", err)
}

// ReadFiles hands each file to take, in order, and returns nil when all were what the
// header says. Until then what take got is not to be used: a wrong hash shows at the
// end of a file. take need not read to the end.
func (d *Reader) ReadFiles(consume func(f File, data io.Reader) error) error {
	z, err := gzip.NewReader(d.r)
	if err != nil {
		return classifyReadError(err, ErrCorrupt)
	}
	defer z.Close()
	z.Multistream(false)
	for _, f := range d.Header.Files {
		c := &hashingReader{r: io.LimitReader(z, f.Size), remaining: f.Size, hasher: sha256.New()}
		if err := consume(f, c); err != nil {
			return err
		}
		if err := c.drainAndVerify(f.SHA256); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if n, err := io.CopyN(io.Discard, z, 1); n > 0 || !errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: more follows its files", ErrCorrupt)
	}
	return nil
}

// hashingReader is one file while it is read.
type hashingReader struct {
	r         io.Reader
	remaining int64
	hasher    hash.Hash
}

// Read implements io.Reader.
func (c *hashingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.hasher.Write(b[:n])
	c.remaining -= int64(n)
	switch {
	case errors.Is(err, io.EOF) && c.remaining > 0, errors.Is(err, io.ErrUnexpectedEOF):
		return n, fmt.Errorf("%w: it ends early", ErrCorrupt)
	case errors.Is(err, gzip.ErrChecksum) || errors.Is(err, gzip.ErrHeader):
		return n, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return n, err
}

func (c *hashingReader) drainAndVerify(want [32]byte) error {
	if _, err := io.Copy(io.Discard, c); err != nil {
		return err
	}
	if [32]byte(c.hasher.Sum(nil)) != want {
		return fmt.Errorf("%w: its hash is another", ErrCorrupt)
	}
	return nil
}

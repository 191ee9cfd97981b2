package space

import (
	"errors"
	"io"
	"path"

	"redhen/appliance/media/filetype"
	"redhen/provision/text/charset"
)

// SniffResult is what the first bytes of a file tell.
type SniffResult struct {
	Kind filetype.Type
	// Charset is that of a text.
	Charset charset.Encoding
	// TextPreview is the beginning of a text, as people read it; More says that it goes on.
	TextPreview string
	Truncated   bool
}

const (
	maxTextPreviewBytes = 32 << 10 // of a text that is shown
	maxCharsetScanBytes = 1 << 20  // within which a text has to have a letter that ASCII has not
)

// MediaType returns the media type, with the coding of a text as it is.
func (s SniffResult) MediaType() string {
	if s.Kind.Category == filetype.Text {
		return s.Kind.MediaType + "; charset=" + s.Charset.Name
	}
	return s.Kind.MediaType
}

// Sniff looks at the first bytes of a file, wherever it is read. It is not for lists: the
// bytes may have to come from another house.
func (f *File) Sniff() (s SniffResult, err error) {
	head, err := f.readRange(0, maxTextPreviewBytes+1)
	if err != nil {
		return s, err
	}
	s.Kind = filetype.Detect(f.info.Name, head)
	if s.Kind.Category != filetype.Text {
		return s, nil
	}
	sample := head
	for at := int64(len(head)); isASCII(sample) && at < min(f.info.Size, maxCharsetScanBytes); at += int64(len(sample)) {
		if sample, err = f.readRange(at, maxTextPreviewBytes); err != nil || len(sample) == 0 {
			sample = head
			break
		}
	}
	s.Charset = charset.Detect(sample)
	s.Truncated = len(head) > maxTextPreviewBytes
	s.TextPreview = s.Charset.Decode(head[:min(len(head), maxTextPreviewBytes)])
	return s, nil
}

// DetectKind is that of Look, which for a text has much more to do.
func (f *File) DetectKind() (filetype.Type, error) {
	head, err := f.readRange(0, maxTextPreviewBytes+1)
	return filetype.Detect(f.info.Name, head), err
}

// readRange returns up to n bytes from at on.
func (f *File) readRange(at int64, n int) ([]byte, error) {
	b := make([]byte, min(int64(n), max(f.info.Size-at, 0)))
	n, err := f.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

func isASCII(b []byte) bool {
	for _, c := range b {
		if c >= 0x80 {
			return false
		}
	}
	return true
}

// ContentType returns the media type that a name's ending stands for: a listing must not
// fetch bytes to look into them.
func ContentType(name string) string {
	k, _ := filetype.FromName(path.Base(name))
	return k.MediaType
}

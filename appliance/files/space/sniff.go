package space

import (
	"errors"
	"io"
	"path"

	"redhen/appliance/media/filetype"
	"redhen/provision/text/charset"
)

// SniffResult describes what was detected in the first bytes of a file.
type SniffResult struct {
	FileType filetype.Type
	// Charset is the character encoding of a text file.
	Charset charset.Encoding
	// Truncated reports that the file continues after [SniffResult.TextPreview].
	Truncated bool

	textStart []byte // the beginning of a text file, not decoded
}

// TextPreview returns the decoded beginning of a text file, and "" for other files.
func (s SniffResult) TextPreview() string { return s.Charset.Decode(s.textStart) }

const (
	maxTextPreviewBytes = 32 << 10 // bytes of a text file that are shown
	maxCharsetScanBytes = 1 << 20  // bytes that are searched for a non-ASCII character
)

// MediaType returns the media type. For a text file it includes the detected charset.
func (s SniffResult) MediaType() string {
	if s.FileType.Category == filetype.Text {
		return s.FileType.MediaType + "; charset=" + s.Charset.Name
	}
	return s.FileType.MediaType
}

// Sniff inspects the first bytes of a file, independently of the current read offset. It must not
// be used for directory listings, because the bytes may have to be fetched from another house.
func (f *File) Sniff() (s SniffResult, err error) {
	head, err := f.readRange(0, maxTextPreviewBytes+1)
	if err != nil {
		return s, err
	}
	s.FileType = filetype.Detect(f.info.Name, head)
	if s.FileType.Category != filetype.Text {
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
	s.textStart = head[:min(len(head), maxTextPreviewBytes)]
	return s, nil
}

// DetectFileType returns the same file type as [File.Sniff] but skips the additional work that Sniff
// does for text files.
func (f *File) DetectFileType() (filetype.Type, error) {
	head, err := f.readRange(0, maxTextPreviewBytes+1)
	return filetype.Detect(f.info.Name, head), err
}

// readRange returns up to n bytes, starting at the offset at.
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

// ContentType returns the media type that corresponds to the extension of name. It exists because a
// directory listing must not fetch file content to detect types.
func ContentType(name string) string {
	k, _ := filetype.FromName(path.Base(name))
	return k.MediaType
}

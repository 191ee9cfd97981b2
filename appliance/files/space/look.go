package space

import (
	"errors"
	"io"
	"path"

	"redhen/appliance/media/filetype"
	"redhen/provision/text/charset"
)

// Sight is what the first bytes of a file tell.
type Sight struct {
	Kind filetype.Kind
	// Coding is that of a text.
	Coding charset.Coding
	// Text is the beginning of a text, as people read it; More says that it goes on.
	Text string
	More bool
}

const (
	maxText   = 32 << 10 // of a text that is shown
	maxSearch = 1 << 20  // within which a text has to have a letter that ASCII has not
)

// Type returns the media type, with the coding of a text as it is.
func (s Sight) Type() string {
	if s.Kind.Class == filetype.Text {
		return s.Kind.Media + "; charset=" + s.Coding.Name
	}
	return s.Kind.Media
}

// Look looks at the first bytes of a file, wherever it is read. It is not for lists: the
// bytes may have to come from another house.
func (f *File) Look() (s Sight, err error) {
	head, err := f.part(0, maxText+1)
	if err != nil {
		return s, err
	}
	s.Kind = filetype.Of(f.info.Name, head)
	if s.Kind.Class != filetype.Text {
		return s, nil
	}
	telling := head
	for at := int64(len(head)); plain(telling) && at < min(f.info.Size, maxSearch); at += int64(len(telling)) {
		if telling, err = f.part(at, maxText); err != nil || len(telling) == 0 {
			telling = head
			break
		}
	}
	s.Coding = charset.Of(telling)
	s.More = len(head) > maxText
	s.Text = s.Coding.Read(head[:min(len(head), maxText)])
	return s, nil
}

// Kind is that of Look, which for a text has much more to do.
func (f *File) Kind() (filetype.Kind, error) {
	head, err := f.part(0, maxText+1)
	return filetype.Of(f.info.Name, head), err
}

// part returns up to n bytes from at on.
func (f *File) part(at int64, n int) ([]byte, error) {
	b := make([]byte, min(int64(n), max(f.info.Size-at, 0)))
	n, err := f.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

func plain(b []byte) bool {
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
	k, _ := filetype.OfName(path.Base(name))
	return k.Media
}

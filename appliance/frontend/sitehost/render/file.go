package render

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"redhen/appliance/media/filetype"
	textcharset "redhen/provision/text/charset"
)

const (
	maxKept   = 64 << 10 // of a file whose bytes stay in memory
	maxPacked = 4 << 20  // of a file that is packed; that is done once
)

// file answers with a file as it is.
func (e *edition) file(ctx context.Context, n entry) (answer, error) {
	limit, turn := int64(maxKept), places(nil)
	if media, _ := mediaOfName(n.path); packs(media) && n.bytes > maxKept && n.bytes <= maxPacked {
		limit, turn = maxPacked, e.reading
	}
	b, err := fromFile(ctx, e, key{what: "file", of: n.tag, at: n.path}, turn, func() (*body, error) { return e.describe(ctx, n, limit) })
	if err != nil || b.plain != nil {
		return answer{body: b}, err
	}
	f, err := e.openFile(ctx, n)
	if err == nil && !f.Near() { // once the status is sent, nobody can be told that the bytes are out of reach
		if _, err = f.ReadAt(make([]byte, 1), 0); err != nil {
			f.Close()
			return answer{}, err
		}
	}
	return answer{body: b, file: f}, err
}

// describe reads a file up to a limit.
func (e *edition) describe(ctx context.Context, n entry, limit int64) (*body, error) {
	fingerprint, info, err := e.fs.Content(ctx, e.visit.Top()+n.path)
	if err != nil {
		return nil, changed(err)
	}
	if info.ETag() != n.tag {
		return nil, errChanged
	}
	head, err := e.read(ctx, n, limit)
	if err != nil {
		return nil, err
	}
	media, known := mediaOfName(n.path)
	if !known {
		media = filetype.Of(n.name(), head[:min(len(head), filetype.HeadSize)]).Media
	}
	b := &body{media: media + charset(media, head), tag: tagOf(fmt.Append(nil, fingerprint))}
	if n.bytes <= maxKept {
		b.plain = head
	}
	if n.bytes <= limit && packs(media) {
		b.packed = pack(head)
	}
	return b, nil
}

// declared finds the coding that HTML, CSS or XML name for themselves.
var declared = regexp.MustCompile(`(?i)(?:<meta[^>]+charset\s*=|^@charset|<\?xml[^>]+encoding\s*=)\s*["']?([\w-]+)`)

// charset returns the parameter that has browsers read a text as it was meant.
func charset(media string, text []byte) string {
	if !strings.HasPrefix(media, "text/") && !strings.HasSuffix(media, "xml") {
		return ""
	}
	c := codingOf(text)
	if m := declared.FindSubmatch(text[:min(len(text), 1024)]); m != nil && !c.Marked && !strings.HasPrefix(strings.ToLower(c.Name), "utf-") &&
		!bytes.HasPrefix(bytes.ToLower(m[1]), []byte("utf")) {
		return "; charset=" + string(m[1]) // its word is better than our guess
	}
	return "; charset=" + c.Name
}

// codingOf judges a text by where it has letters that ASCII has not.
func codingOf(text []byte) textcharset.Coding {
	const telling = 32 << 10
	if first := bytes.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf || r == 0 }); first > telling/2 {
		text = text[first-telling/4:]
	}
	return textcharset.Of(text[:min(len(text), telling)])
}

// readText returns the beginning of a text in UTF-8, with one kind of line end.
func (e *edition) readText(ctx context.Context, n entry, limit int64) (string, error) {
	b, err := e.read(ctx, n, limit)
	text := strings.ReplaceAll(codingOf(b).Read(b), "\r\n", "\n")
	return strings.ReplaceAll(text, "\r", "\n"), err
}

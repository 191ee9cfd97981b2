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
	maxCachedFileBytes = 64 << 10 // largest file whose content is cached in memory
	maxGzipFileBytes   = 4 << 20  // largest file that is compressed; the compressed content is cached
)

// respondWithFile responds with the unmodified content of a file.
func (sv *siteView) respondWithFile(ctx context.Context, n dirEntry) (response, error) {
	limit, sem := int64(maxCachedFileBytes), semaphore(nil)
	if media, _ := mediaTypeByName(n.path); isCompressible(media) && n.size > maxCachedFileBytes && n.size <= maxGzipFileBytes {
		limit, sem = maxGzipFileBytes, sv.largeFileReadSlots
	}
	b, err := getOrComputeFromFile(ctx, sv, cacheKey{kind: "file", version: n.version, path: n.path}, sem, func() (*responseBody, error) { return sv.loadBody(ctx, n, limit) })
	if err != nil || b.uncompressed != nil {
		return response{responseBody: b}, err
	}
	f, err := sv.openFile(ctx, n)
	if err == nil && !f.StartsLocally() { // test that another box can supply the content, because an error cannot be reported once the status is sent
		if _, err = f.ReadAt(make([]byte, 1), 0); err != nil {
			f.Close()
			return response{}, err
		}
	}
	return response{responseBody: b, file: f}, err
}

// loadBody reads at most limit bytes of the file n, and returns a response body with its media type
// and ETag. The body includes the content of a small file, and the gzip encoding of a compressible
// file that fits within limit.
func (sv *siteView) loadBody(ctx context.Context, n dirEntry, limit int64) (*responseBody, error) {
	fingerprint, info, err := sv.fs.StatWithFingerprint(ctx, sv.rootDir+n.path)
	if err != nil {
		return nil, mapChangeError(err)
	}
	if info.ETag() != n.version {
		return nil, errSiteChanged
	}
	head, err := sv.readPrefix(ctx, n, limit)
	if err != nil {
		return nil, err
	}
	media, known := mediaTypeByName(n.path)
	if !known {
		media = filetype.Detect(n.name(), head[:min(len(head), filetype.SniffLen)]).MediaType
	}
	b := &responseBody{mediaType: media + charsetParam(media, head), etag: computeETag(fmt.Append(nil, fingerprint))}
	if n.size <= maxCachedFileBytes {
		b.uncompressed = head
	}
	if n.size <= limit && isCompressible(media) {
		b.gzipped = gzipIfSmaller(head)
	}
	return b, nil
}

// declaredCharsetPattern matches the charset that an HTML, CSS or XML file declares.
var declaredCharsetPattern = regexp.MustCompile(`(?i)(?:<meta[^>]+charset\s*=|^@charset|<\?xml[^>]+encoding\s*=)\s*["']?([\w-]+)`)

// charsetParam returns the Content-Type parameter that makes browsers decode a text correctly. It
// returns "" for media types that are not text.
func charsetParam(media string, text []byte) string {
	if !strings.HasPrefix(media, "text/") && !strings.HasSuffix(media, "xml") {
		return ""
	}
	c := detectCharset(text)
	if m := declaredCharsetPattern.FindSubmatch(text[:min(len(text), 1024)]); m != nil && !c.HasBOM && !strings.HasPrefix(strings.ToLower(c.Name), "utf-") &&
		!bytes.HasPrefix(bytes.ToLower(m[1]), []byte("utf")) {
		return "; charset=" + string(m[1]) // the declaration is more reliable than a guess
	}
	return "; charset=" + c.Name
}

// detectCharset detects the charset of a text from a sample around its first non-ASCII character.
func detectCharset(text []byte) textcharset.Encoding {
	const sampleBytes = 32 << 10
	if first := bytes.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf || r == 0 }); first > sampleBytes/2 {
		text = text[first-sampleBytes/4:]
	}
	return textcharset.Detect(text[:min(len(text), sampleBytes)])
}

// readText returns at most the first limit bytes of a text file, converted to UTF-8 with "\n" line
// endings.
func (sv *siteView) readText(ctx context.Context, n dirEntry, limit int64) (string, error) {
	b, err := sv.readPrefix(ctx, n, limit)
	text := strings.ReplaceAll(detectCharset(b).Decode(b), "\r\n", "\n")
	return strings.ReplaceAll(text, "\r", "\n"), err
}

package s3

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/raftnode/fsm/catalog"
)

// byteRange is a range within an object.
type byteRange struct{ start, length int64 }

// parseRange parses "bytes=FIRST-LAST". One of the numbers may be omitted, and is then -1.
func parseRange(value string) (first, last int64, ok bool) {
	spec, hasUnit := strings.CutPrefix(value, "bytes=")
	from, to, hasDash := strings.Cut(spec, "-")
	if !hasUnit || !hasDash || from+to == "" || strings.Trim(from+to, "0123456789") != "" {
		return 0, 0, false
	}
	first, _ = strconv.ParseInt(cmp.Or(from, "-1"), 10, 64) // an overflow gives the largest value
	last, _ = strconv.ParseInt(cmp.Or(to, "-1"), 10, 64)
	return first, last, last < 0 || first <= last
}

// clipRange applies the result of parseRange to an object. The length is zero if they do not overlap.
func clipRange(first, last, size int64) byteRange {
	if first < 0 {
		return byteRange{size - min(last, size), min(last, size)}
	}
	if last < 0 {
		last = math.MaxInt64
	}
	return byteRange{first, max(0, min(last, size-1)+1-first)}
}

// selection is the portion of an object that a GET or HEAD request asks for.
type selection struct {
	byteRange
	isPartial bool
	checksum  string // of the selected bytes, if it is known
	partCount int    // set if a part of a multipart object is selected
}

// selectBytes evaluates partNumber and Range. Like S3, it ignores a Range header that is malformed
// or has several ranges.
func (q *request) selectBytes(o catalog.Object) (selection, error) {
	whole := selection{byteRange: byteRange{0, o.Size}, checksum: metadata(o.Metadata).checksumText()}
	first, last, hasRange := parseRange(q.header.Get("Range"))
	switch validator := q.header.Get("If-Range"); {
	case q.query.Has("partNumber") && hasRange:
		return whole, s3error.InvalidRequest.Withf("A request cannot have both Range and partNumber.")
	case q.query.Has("partNumber"):
		return q.selectPart(o.Metadata, whole)
	case !hasRange, validator != "" && validator != quoteETag(o.ETag) && validator != lastModified(o).Format(http.TimeFormat):
		return whole, nil
	}
	r := clipRange(first, last, o.Size)
	if r.length == 0 {
		q.w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", o.Size))
		return whole, s3error.InvalidRange.Withf("The object has only %d bytes.", o.Size)
	}
	return selection{byteRange: r, isPartial: true}, nil
}

func (q *request) selectPart(m metadata, whole selection) (selection, error) {
	number, err := q.partNumber()
	sizes := m.partSizes()
	if err != nil || len(sizes) == 0 && number == 1 {
		return whole, err
	}
	if number > len(sizes) {
		return whole, s3error.InvalidPart.Withf("The object has no part %d.", number)
	}
	r := byteRange{length: sizes[number-1]}
	for _, size := range sizes[:number-1] {
		r.start += size
	}
	return selection{byteRange: r, isPartial: r.length > 0, checksum: m.partChecksumText(number), partCount: len(sizes)}, nil
}

// getObject implements GetObject and HeadObject.
func (q *request) getObject() error {
	o, err := q.store.get(q.ctx, objectName(q.key))
	if err != nil {
		return err
	}
	switch evaluateReadConditions(q.header, "", o) {
	case http.StatusPreconditionFailed:
		return errPreconditionFailed
	case http.StatusNotModified:
		q.setObjectHeaders(o)
		q.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	selected, err := q.selectBytes(o)
	if err != nil {
		return err
	}
	if q.r.Method == http.MethodHead || selected.length == 0 {
		q.sendSelectionHeaders(o, selected)
		return nil
	}
	return q.sendContent(o, selected)
}

func (q *request) sendContent(o catalog.Object, selected selection) error {
	if err := q.reserveTransfer(int64(min(len(o.Content.Chunks), 1))*downloadMemory, true); err != nil {
		return err
	}
	content := q.store.space.Open(q.ctx, o.Content)
	defer content.Close()
	if _, err := content.Seek(selected.start, io.SeekStart); err != nil {
		return err
	}
	buf := make([]byte, min(selected.length, 64<<10))
	if _, err := io.ReadFull(content, buf); err != nil { // read first, while an error can still be sent
		return err
	}
	q.sendSelectionHeaders(o, selected)
	_, err := q.w.Write(buf)
	if err == nil {
		_, err = content.CopyTo(q.w, selected.length-int64(len(buf)))
	}
	if err != nil {
		q.cfg.Logger.Debug("S3 download was interrupted", "bucket", q.bucketName, "err", err)
		panic(http.ErrAbortHandler) // tells the client that the body is incomplete
	}
	return nil
}

func (q *request) setObjectHeaders(o catalog.Object) {
	h := q.w.Header()
	h.Set("ETag", quoteETag(o.ETag))
	h.Set("Last-Modified", lastModified(o).Format(http.TimeFormat))
	h.Set("Content-Type", "binary/octet-stream")
	for _, name := range contentHeaders {
		if value := cmp.Or(q.query.Get("response-"+name), string(o.Metadata[name])); value != "" {
			h.Set(name, value)
		}
	}
	for name, value := range o.Metadata {
		if strings.HasPrefix(name, userMetadataPrefix) {
			h[name] = []string{string(value)} // not canonicalized, because boto3 exposes the case
		}
	}
	if q.store.isAnonymous || q.signature.IsPresigned {
		q.setBrowserHeaders(h)
	}
}

func (q *request) sendSelectionHeaders(o catalog.Object, s selection) {
	q.setObjectHeaders(o)
	h, status := q.w.Header(), http.StatusOK
	h.Set("Accept-Ranges", "bytes")
	h.Set("Content-Length", strconv.FormatInt(s.length, 10))
	if strings.EqualFold(q.header.Get("X-Amz-Checksum-Mode"), "ENABLED") {
		metadata(o.Metadata).setChecksumHeaders(h, s.checksum)
	}
	if s.partCount > 0 {
		h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(s.partCount))
	}
	if s.isPartial {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", s.start, s.start+s.length-1, o.Size))
		status = http.StatusPartialContent
	}
	q.w.WriteHeader(status)
}

func (q *request) getObjectAttributes() error {
	o, err := q.store.get(q.ctx, objectName(q.key))
	if err != nil {
		return err
	}
	var result struct {
		ETag, StorageClass string `xml:",omitempty"`
		Checksum           *checksumElements
		ObjectParts        *struct{ PartsCount int }
		ObjectSize         *int64
	}
	m := metadata(o.Metadata)
	partCount, sum := len(m.partSizes()), m.checksumElements()
	for name := range strings.SplitSeq(strings.Join(q.header.Values("X-Amz-Object-Attributes"), ","), ",") {
		switch strings.TrimSpace(name) {
		case "ETag":
			result.ETag = o.ETag
		case "StorageClass":
			result.StorageClass = storageClass
		case "Checksum":
			result.Checksum = &sum
		case "ObjectSize":
			result.ObjectSize = &o.Size
		case "ObjectParts":
			if partCount > 0 {
				result.ObjectParts = &struct{ PartsCount int }{partCount}
			}
		default:
			return s3error.InvalidArgument.Withf("%.40q is not an object attribute.", name)
		}
	}
	q.w.Header().Set("Last-Modified", lastModified(o).Format(http.TimeFormat))
	return q.sendXML("GetObjectAttributesResponse", result)
}

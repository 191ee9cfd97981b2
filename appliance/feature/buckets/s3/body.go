package s3

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"hash"
	"io"
	"net/http"
	"strings"

	"redhen/appliance/feature/buckets/s3/checksum"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/integrity"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const (
	maxBodyBytes int64 = 5 << 30
	maxXMLBytes        = 4 << 20
	// maxXMLTokens limits the tags and attributes of a request, and thus the parser's memory.
	maxXMLTokens = 200_000

	// The memory of a transfer, however large the object is.
	uploadMemory   = (manifest.MaxChunksInFlight + 1) * chunk.MaxSize
	downloadMemory = 2 * chunk.MaxSize
)

var (
	errIncompleteBody = s3error.IncompleteBody.Withf("The body does not have the declared length.")
	errBodyTooLarge   = s3error.EntityTooLarge.Withf("One request stores at most 5 GiB. Use a multipart upload with smaller parts.")
	errMalformedXML   = s3error.MalformedXML.Withf("The body is not the XML document that this operation needs.")
)

// checksumRequest is the checksum that a request wants to have computed, and possibly verified.
type checksumRequest struct {
	algorithm   checksum.Algorithm
	want        string // empty if the headers have no value
	isInTrailer bool
}

func parseChecksumRequest(h http.Header) (c checksumRequest, err error) {
	var names []string
	for header := range h {
		name, ok := strings.CutPrefix(strings.ToLower(header), checksum.HeaderPrefix)
		if ok && name != "algorithm" && name != "type" && name != "mode" {
			names, c.want = append(names, name), h.Get(header)
		}
	}
	if trailer := h.Get("X-Amz-Trailer"); trailer != "" {
		names, c.isInTrailer = append(names, strings.TrimPrefix(strings.ToLower(trailer), checksum.HeaderPrefix)), true
	}
	if len(names) > 1 {
		return c, s3error.InvalidRequest.Withf("A request may have only one x-amz-checksum value.")
	}
	names = append(names, cmp.Or(h.Get("X-Amz-Checksum-Algorithm"), h.Get("X-Amz-Sdk-Checksum-Algorithm")))
	if c.algorithm = checksum.Algorithm(strings.ToUpper(names[0])); c != (checksumRequest{}) && c.algorithm.New() == nil {
		return c, s3error.NotImplemented.Withf("The checksum algorithm %.40q is not supported.", c.algorithm)
	}
	return c, nil
}

// dropEmptyChecksum removes the checksum of an empty body from the query of a presigned URL. The AWS
// SDK for JavaScript puts it there by default, because it signs the URL without knowing the body.
func dropEmptyChecksum(query http.Header) {
	c, err := parseChecksumRequest(query)
	if err == nil && c.want != "" && c.want == base64.StdEncoding.EncodeToString(c.algorithm.New().Sum(nil)) {
		query.Del(c.algorithm.Header())
		query.Del("X-Amz-Sdk-Checksum-Algorithm")
	}
}

// requireAlgorithm applies the algorithm of a multipart upload, if the upload has one.
func (c *checksumRequest) requireAlgorithm(a checksum.Algorithm) error {
	if c.algorithm = cmp.Or(c.algorithm, a); a != "" && c.algorithm != a {
		return s3error.InvalidRequest.Withf("The upload uses the checksum algorithm %s, but the request uses %s.", a, c.algorithm)
	}
	return nil
}

// verifiedBody computes the digests of a payload. It returns io.EOF only if the length and all
// digests are what the client has declared.
type verifiedBody struct {
	payload   sigv4.Payload
	requested checksumRequest
	wantMD5   []byte

	bytesRead int64
	md5       hash.Hash
	checksum  hash.Hash // nil without an algorithm
}

func newVerifiedBody(p sigv4.Payload, c checksumRequest) *verifiedBody {
	return &verifiedBody{payload: p, requested: c, md5: md5.New(), checksum: c.algorithm.New()}
}

func (q *request) openBody(c checksumRequest) (*verifiedBody, error) {
	payload, err := q.signature.OpenPayload(client{q})
	if err != nil {
		return nil, err
	}
	return q.verifyPayload(payload, c)
}

// verifyPayload returns a body that is checked against the digests in the request's headers.
func (q *request) verifyPayload(payload sigv4.Payload, c checksumRequest) (_ *verifiedBody, err error) {
	others := q.header.Clone()
	others.Del("Content-Md5")   // verifiedBody checks it, with S3's own error codes
	if payload.Trailer != nil { // likewise for the length of an aws-chunked body
		others.Del("X-Amz-Decoded-Content-Length")
	}
	payload.Reader = integrity.NewReader(payload.Reader, integrity.Body, others, q.r.Trailer)
	b := newVerifiedBody(payload, c)
	if values := q.header.Values("Content-Md5"); len(values) > 0 {
		if b.wantMD5, err = base64.StdEncoding.DecodeString(values[0]); err != nil || len(b.wantMD5) != md5.Size {
			return nil, s3error.InvalidDigest.Withf("Content-MD5 is not an MD5 hash in base64.")
		}
	}
	return b, nil
}

// Read implements io.Reader.
func (b *verifiedBody) Read(p []byte) (int, error) {
	n, err := b.payload.Read(p)
	b.md5.Write(p[:n])
	if b.checksum != nil {
		b.checksum.Write(p[:n])
	}
	switch b.bytesRead += int64(n); {
	case b.bytesRead > maxBodyBytes:
		return 0, errBodyTooLarge
	case b.payload.Size >= 0 && b.bytesRead > b.payload.Size:
		return 0, errIncompleteBody
	case err == io.EOF:
		return n, cmp.Or(b.verify(), io.EOF)
	}
	return n, err
}

func (b *verifiedBody) verify() error {
	want, wantTrailers := b.requested.want, 0
	if b.requested.isInTrailer {
		want, wantTrailers = b.payload.Trailer.Get(b.requested.algorithm.Header()), 1
	}
	switch {
	case b.bytesRead < b.payload.Size:
		return errIncompleteBody
	case len(b.payload.Trailer) != wantTrailers || b.requested.isInTrailer && want == "":
		return s3error.MalformedTrailer.Withf("The trailer is not the one that x-amz-trailer announced.")
	case b.wantMD5 != nil && !bytes.Equal(b.wantMD5, b.md5.Sum(nil)):
		return s3error.BadDigest.Withf("The body does not match Content-MD5.")
	case want != "" && want != base64.StdEncoding.EncodeToString(b.checksum.Sum(nil)):
		return s3error.BadDigest.Withf("The body does not match its %s checksum.", b.requested.algorithm)
	}
	return nil
}

// storeBody stores the request's body. See storeContent.
func (q *request) storeBody(c checksumRequest, m metadata) (catalog.Object, error) {
	body, err := q.openBody(c)
	if err != nil {
		return catalog.Object{}, err
	}
	return q.storeContent(body, m)
}

// storeContent stores body as chunks and adds its checksum to m. It returns a catalog entry that
// has no name yet and has not been committed.
func (q *request) storeContent(body *verifiedBody, m metadata) (catalog.Object, error) {
	size, memory := body.payload.Size, int64(uploadMemory)
	if size > maxBodyBytes {
		return catalog.Object{}, errBodyTooLarge
	}
	if size >= 0 {
		memory = min(memory, 6*size+manifest.MaxInlineSize) // the buffers of a small upload grow in steps
	}
	if err := q.reserveTransfer(memory, false); err != nil {
		return catalog.Object{}, err
	}
	content, err := q.store.space.UploadObject(q.ctx, body, size)
	if err != nil {
		return catalog.Object{}, err
	}
	if body.checksum != nil {
		m[fieldAlgorithm], m[fieldChecksum] = []byte(body.requested.algorithm), body.checksum.Sum(nil)
	}
	return catalog.Object{ETag: hex.EncodeToString(body.md5.Sum(nil)), Metadata: m, Content: content}, nil
}

// readXML verifies the request's body and decodes it into document.
func (q *request) readXML(c checksumRequest, document any) error {
	body, err := q.openBody(c)
	if err != nil {
		return err
	}
	text, err := budget.ReserveAndReadBody(q.ctx, body, body.payload.Size, maxXMLBytes)
	if err != nil {
		return err
	}
	if q.isXMLEscaped = bytes.ContainsAny(text, nonXMLRunes) || bytes.Contains(text, []byte("&#")); q.isXMLEscaped {
		if err := budget.Reserve(q.ctx, 12*int64(len(text))); err != nil { // an escape has four bytes, and is copied
			return err
		}
		text = escapeNonXML(text)
	}
	if bytes.Count(text, []byte("<"))+bytes.Count(text, []byte("=")) > maxXMLTokens || xml.Unmarshal(text, document) != nil {
		return errMalformedXML
	}
	return nil
}

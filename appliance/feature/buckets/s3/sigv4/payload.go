package sigv4

import (
	"bufio"
	"encoding/hex"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/provision/fastsha256"
)

// The values of x-amz-content-sha256 other than a hash.
const (
	unsignedPayload           = "UNSIGNED-PAYLOAD"
	signedChunks              = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedChunksWithTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	unsignedChunksWithTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

const (
	maxLineBytes    = 4096
	maxTrailerBytes = 1024
)

var errMalformedChunk = s3error.IncompleteBody.Withf("The aws-chunked body is truncated or malformed.")

// Payload is a decoded request body. It returns data before verifying it, so that its memory use is
// constant. The data is authentic only after Read has returned [io.EOF].
type Payload struct {
	io.Reader
	Size    int64       // the decoded length that the client has declared, or -1
	Trailer http.Header // complete after io.EOF
}

// OpenPayload decodes and verifies body, which must read the request's body. The caller must have
// called [Signature.Verify].
func (s *Signature) OpenPayload(body io.Reader) (Payload, error) {
	switch s.payloadHash {
	case unsignedPayload:
		return Payload{Reader: body, Size: s.request.ContentLength}, nil
	case signedChunks, signedChunksWithTrailer, unsignedChunksWithTrailer:
		return s.openChunks(body)
	}
	if sum, err := hex.DecodeString(s.payloadHash); err != nil || len(sum) != fastsha256.Size {
		return Payload{}, s3error.InvalidArgument.Withf("x-amz-content-sha256 is neither a SHA-256 hash nor a supported payload form.")
	}
	return Payload{Reader: &hashedReader{body, fastsha256.New(), s.payloadHash}, Size: s.request.ContentLength}, nil
}

func (s *Signature) openChunks(body io.Reader) (Payload, error) {
	c := &chunkReader{signature: s, body: bufio.NewReaderSize(body, maxLineBytes), previousSignature: s.value, trailer: http.Header{}}
	if s.payloadHash != unsignedChunksWithTrailer {
		c.chunkHash = fastsha256.New()
	}
	declared := s.request.Header.Get("X-Amz-Decoded-Content-Length")
	if declared == "" {
		return Payload{c, -1, c.trailer}, nil
	}
	size, err := strconv.ParseUint(declared, 10, 63)
	if err != nil {
		return Payload{}, s3error.InvalidArgument.Withf("x-amz-decoded-content-length is not a length.")
	}
	return Payload{c, int64(size), c.trailer}, nil
}

// hashedReader verifies a body whose hash is part of the request's signature.
type hashedReader struct {
	body    io.Reader
	hash    hash.Hash
	wantHex string
}

// Read returns an error instead of io.EOF if the hash is wrong.
func (h *hashedReader) Read(p []byte) (int, error) {
	n, err := h.body.Read(p)
	h.hash.Write(p[:n])
	if err == io.EOF && !strings.EqualFold(hex.EncodeToString(h.hash.Sum(nil)), h.wantHex) {
		err = s3error.PayloadHashMismatch.Withf("The body does not match x-amz-content-sha256.")
	}
	return n, err
}

// chunkReader decodes the aws-chunked encoding. Each chunk is a line "SIZE[;chunk-signature=HEX]",
// the data and a line break. An empty chunk ends the data, and trailing headers may follow it. Each
// signature covers the previous one, so chunks cannot be dropped or reordered.
type chunkReader struct {
	signature *Signature
	body      *bufio.Reader
	trailer   http.Header
	err       error

	remaining         uint64    // unread bytes of the current chunk
	chunkHash         hash.Hash // nil if the chunks are unsigned
	chunkSignature    string
	previousSignature string
}

// Read returns decoded data from at most one chunk.
func (c *chunkReader) Read(p []byte) (n int, _ error) {
	if c.err == nil && c.remaining == 0 {
		c.err = c.beginChunk()
	}
	if c.err != nil {
		return 0, c.err
	}
	n, c.err = c.body.Read(p[:min(uint64(len(p)), c.remaining)])
	if c.chunkHash != nil {
		c.chunkHash.Write(p[:n])
	}
	if c.remaining -= uint64(n); c.err == io.EOF {
		c.err = errMalformedChunk
	} else if c.err == nil && c.remaining == 0 {
		c.err = c.endChunk()
	}
	return n, c.err
}

// beginChunk reads a chunk's first line. It returns io.EOF after a valid last chunk and trailer.
func (c *chunkReader) beginChunk() error {
	line, err := c.readLine()
	if err != nil {
		return err
	}
	line, c.chunkSignature, _ = strings.Cut(line, ";chunk-signature=")
	if c.remaining, err = strconv.ParseUint(line, 16, 63); err != nil {
		return errMalformedChunk
	}
	if c.remaining > 0 {
		return nil
	}
	if err := c.verifyChunk(); err != nil {
		return err
	}
	if err := c.readTrailer(); err != nil {
		return err
	}
	return io.EOF
}

func (c *chunkReader) endChunk() error {
	if line, err := c.readLine(); err != nil {
		return err
	} else if line != "" {
		return errMalformedChunk
	}
	return c.verifyChunk()
}

func (c *chunkReader) verifyChunk() error {
	if c.chunkHash == nil {
		return nil
	}
	if !c.signature.matches(c.chunkSignature, algorithm+"-PAYLOAD", c.previousSignature, hexSHA256(""), hex.EncodeToString(c.chunkHash.Sum(nil))) {
		return s3error.SignatureDoesNotMatch.Withf("The signature of a chunk is wrong.")
	}
	c.previousSignature = c.chunkSignature
	c.chunkHash.Reset()
	return nil
}

func (c *chunkReader) readLine() (string, error) {
	line, err := c.body.ReadSlice('\n')
	if err == io.EOF || err == bufio.ErrBufferFull {
		err = errMalformedChunk
	}
	return strings.TrimSuffix(string(line), "\r\n"), err
}

// readTrailer reads the rest of the body. It skips empty lines, because clients differ in the line
// breaks that they put around trailing headers.
func (c *chunkReader) readTrailer() error {
	text, err := io.ReadAll(io.LimitReader(c.body, maxTrailerBytes+1))
	if err != nil {
		return err
	}
	var canonical, claimed string
	for line := range strings.Lines(string(text)) {
		name, value, isHeader := strings.Cut(strings.TrimSpace(line), ":")
		switch name, value = strings.ToLower(name), strings.TrimSpace(value); {
		case len(text) > maxTrailerBytes, !isHeader && name != "", isHeader && c.signature.payloadHash == signedChunks:
			return s3error.MalformedTrailer.Withf("The body has unexpected data after its last chunk.")
		case name == "x-amz-trailer-signature":
			claimed = value
		case isHeader:
			canonical += name + ":" + value + "\n"
			c.trailer.Add(name, value)
		}
	}
	if c.signature.payloadHash == signedChunksWithTrailer && !c.signature.matches(claimed, algorithm+"-TRAILER", c.previousSignature, hexSHA256(canonical)) {
		return s3error.SignatureDoesNotMatch.Withf("The signature of the trailer is wrong.")
	}
	return nil
}

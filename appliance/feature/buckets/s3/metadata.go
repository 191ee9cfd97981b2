package s3

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"redhen/appliance/feature/buckets/s3/checksum"
	"redhen/appliance/feature/buckets/s3/s3error"
)

const (
	userMetadataPrefix   = "x-amz-meta-"
	maxUserMetadataBytes = 2 << 10 // names without their prefix, and values
	maxStoredHeaderBytes = 8 << 10 // user metadata and content headers

	// The checksum of a multipart object covers either its bytes or the checksums of its parts.
	fullObjectChecksum = "FULL_OBJECT"
	compositeChecksum  = "COMPOSITE"
)

// contentHeaders lists the standard headers that are stored with an object.
var contentHeaders = []string{"cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"}

// metadata is stored with an object, an upload or a part. Its keys are lower-case header names and
// the fields below. This layout is part of format level 3.
type metadata map[string][]byte

const (
	fieldPrefix        = ":" // occurs in no header name
	fieldAlgorithm     = ":algorithm"
	fieldChecksum      = ":checksum"       // binary
	fieldComposite     = ":composite"      // not empty if the checksum type is COMPOSITE
	fieldUploadID      = ":upload"         // the multipart upload that created the object
	fieldPartSizes     = ":part-sizes"     // one uvarint for each part
	fieldPartChecksums = ":part-checksums" // concatenated; absent above maxPartsWithChecksums
)

// parseMetadata returns the headers of a request that are stored with its object.
func parseMetadata(header http.Header) (metadata, error) {
	m, userBytes, totalBytes := metadata{}, 0, 0
	for name, values := range header {
		name, value := strings.ToLower(name), strings.Join(values, ",")
		if name == "content-encoding" {
			value = removeChunkedEncoding(value)
		}
		if suffix, ok := strings.CutPrefix(name, userMetadataPrefix); ok {
			userBytes += len(suffix) + len(value)
		} else if value == "" || name != taggingHeader && !slices.Contains(contentHeaders, name) {
			continue
		}
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) { // possible in a query
			return nil, s3error.InvalidArgument.Withf("The metadata %.100q is not a valid HTTP header.", name)
		}
		m[name] = []byte(value)
		totalBytes += len(name) + len(value)
	}
	if userBytes > maxUserMetadataBytes || totalBytes > maxStoredHeaderBytes {
		return nil, s3error.MetadataTooLarge.Withf("An object has at most %d bytes of user metadata and %d bytes of headers.", maxUserMetadataBytes, maxStoredHeaderBytes)
	}
	return m, checkTags(string(m[taggingHeader]))
}

// removeChunkedEncoding removes aws-chunked, which describes the request and not the object.
func removeChunkedEncoding(list string) string {
	encodings := slices.DeleteFunc(strings.Split(list, ","), func(e string) bool { return strings.TrimSpace(e) == "aws-chunked" })
	return strings.TrimSpace(strings.Join(encodings, ","))
}

// headers returns a copy of m without the fields that describe the content.
func (m metadata) headers() metadata {
	headers := metadata{}
	for name, value := range m {
		if !strings.HasPrefix(name, fieldPrefix) {
			headers[name] = value
		}
	}
	return headers
}

func (m metadata) algorithm() checksum.Algorithm { return checksum.Algorithm(m[fieldAlgorithm]) }

// checksumType returns "" if there is no checksum.
func (m metadata) checksumType() string {
	switch {
	case m.algorithm() == "":
		return ""
	case len(m[fieldComposite]) > 0:
		return compositeChecksum
	}
	return fullObjectChecksum
}

// checksumText returns the checksum as S3 shows it. A composite checksum ends in the part count.
func (m metadata) checksumText() string {
	text := base64.StdEncoding.EncodeToString(m[fieldChecksum])
	if m.checksumType() == compositeChecksum {
		text += "-" + strconv.Itoa(len(m.partSizes()))
	}
	return text
}

// partSizes returns nil unless the object was uploaded in parts.
func (m metadata) partSizes() (sizes []int64) {
	for rest := m[fieldPartSizes]; ; {
		size, n := binary.Uvarint(rest)
		if n <= 0 {
			return sizes
		}
		sizes, rest = append(sizes, int64(size)), rest[n:]
	}
}

// partChecksumText returns the checksum of a part, counting from 1, or "" if it is not stored.
func (m metadata) partChecksumText(number int) string {
	all, size := m[fieldPartChecksums], len(m[fieldChecksum])
	if number*size > len(all) {
		return ""
	}
	return base64.StdEncoding.EncodeToString(all[(number-1)*size : number*size])
}

// setChecksumHeaders adds a checksum of the object or of a part to a response, unless text is empty.
func (m metadata) setChecksumHeaders(h http.Header, text string) {
	if text != "" {
		h.Set(m.algorithm().Header(), text)
		h.Set("X-Amz-Checksum-Type", m.checksumType())
	}
}

// element is an XML element with a variable name, such as ChecksumCRC32.
type element struct {
	XMLName xml.Name
	Text    string `xml:",chardata"`
}

// MarshalXML keeps the element in its parent's namespace, which encoding/xml would otherwise reset.
func (e element) MarshalXML(encoder *xml.Encoder, _ xml.StartElement) error {
	return encoder.EncodeElement(e.Text, xml.StartElement{Name: e.XMLName})
}

// checksumElements is embedded in the XML documents that show a checksum.
type checksumElements struct {
	Value        *element
	ChecksumType string `xml:",omitempty"`
}

func (m metadata) checksumElements() checksumElements {
	if m.algorithm() == "" {
		return checksumElements{}
	}
	return checksumElements{&element{xml.Name{Local: "Checksum" + string(m.algorithm())}, m.checksumText()}, m.checksumType()}
}

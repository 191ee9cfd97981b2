package s3

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/files/budget"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

const (
	minPartBytes = 5 << 20 // applies to all parts but the last
	// maxPartsWithChecksums keeps an object's metadata within catalog.MaxObjectMetadataSize.
	maxPartsWithChecksums = 1000
	// partMemory is the memory in bytes for the catalog entry of a part, with its chunk hashes.
	partMemory = 6 << 10
)

// partList is the body of CompleteMultipartUpload.
type partList struct {
	XMLName xml.Name        `xml:"CompleteMultipartUpload"`
	Parts   []requestedPart `xml:"Part"`
}

type requestedPart struct {
	PartNumber int
	ETag       string
	Others     []element `xml:",any"`
}

func (l partList) validate() error {
	if len(l.Parts) == 0 || len(l.Parts) > catalog.MaxPartNumber {
		return s3error.MalformedXML.Withf("An upload has between 1 and %d parts.", catalog.MaxPartNumber)
	}
	for i, p := range l.Parts[1:] {
		if p.PartNumber <= l.Parts[i].PartNumber {
			return s3error.InvalidPartOrder.Withf("The part numbers must be in ascending order.")
		}
	}
	return nil
}

// etag returns the ETag of the object: the MD5 hash of the parts' MD5 hashes, and their count.
func (l partList) etag() string {
	hash := md5.New()
	for _, p := range l.Parts {
		sum, _ := hex.DecodeString(unquoteETag(p.ETag)) // an invalid ETag matches no stored part
		hash.Write(sum)
	}
	return fmt.Sprintf("%x-%d", hash.Sum(nil), len(l.Parts))
}

// matches reports whether stored has the ETag and the checksum that the client has listed.
func (p requestedPart) matches(stored catalog.Object) bool {
	m := metadata(stored.Metadata)
	return unquoteETag(p.ETag) == stored.ETag && !slices.ContainsFunc(p.Others, func(e element) bool {
		algorithm, isChecksum := strings.CutPrefix(e.XMLName.Local, "Checksum")
		return isChecksum && e.Text != "" && (algorithm != string(m.algorithm()) || e.Text != m.checksumText())
	})
}

func (q *request) completeMultipartUpload() error {
	var list partList
	if err := q.readXML(checksumRequest{}, &list); err != nil { // here a checksum header describes the object
		return err
	}
	if err := list.validate(); err != nil {
		return err
	}
	if err := budget.Reserve(q.ctx, partPageMemory+downloadMemory+uploadMemory+int64(len(list.Parts))*partMemory); err != nil {
		return err
	}
	location := url.URL{Scheme: "http", Host: q.r.Host, Path: q.r.URL.Path}
	if q.r.TLS != nil {
		location.Scheme = "https"
	}
	return q.sendWhenDone("CompleteMultipartUploadResult", func() (any, error) {
		o, err := q.completeOnce(list)
		return struct {
			Location, Bucket, Key, ETag string
			checksumElements
		}{location.String(), q.bucketName, q.key, quoteETag(o.ETag), metadata(o.Metadata).checksumElements()}, err
	})
}

// completeOnce completes the upload, or returns the object that an earlier attempt has created. A
// client repeats the request if the response was lost.
func (q *request) completeOnce(list partList) (catalog.Object, error) {
	o, err := q.joinParts(list)
	if code := s3error.CodeOf(err); code != s3error.NoSuchUpload && code != s3error.InvalidPart {
		return o, err
	}
	o, getErr := q.store.get(q.ctx, objectName(q.key))
	if getErr != nil && s3error.CodeOf(getErr) != s3error.NoSuchKey {
		return o, getErr
	}
	if o.ETag == list.etag() && string(o.Metadata[fieldUploadID]) == q.query.Get("uploadId") {
		return o, q.store.confirmUpload(q.ctx)
	}
	return o, err
}

// joinParts creates the object and deletes the upload in one write.
func (q *request) joinParts(list partList) (o catalog.Object, err error) {
	u, err := q.findUpload()
	if err != nil {
		return o, err
	}
	parts, err := q.findParts(u, list.Parts)
	if err != nil {
		return o, err
	}
	m, size := u.metadata.headers(), int64(0)
	contents := make([]manifest.Content, len(parts))
	for i, part := range parts {
		contents[i], size = part.Content, size+part.Size
		m[fieldPartSizes] = binary.AppendUvarint(m[fieldPartSizes], uint64(part.Size))
	}
	m[fieldUploadID] = []byte(u.id)
	if want := q.header.Get("X-Amz-Mp-Object-Size"); want != "" && want != strconv.FormatInt(size, 10) {
		return o, s3error.InvalidRequest.Withf("The parts have %d bytes, which differs from x-amz-mp-object-size.", size)
	}
	if err := q.addObjectChecksum(m, u, parts); err != nil {
		return o, err
	}
	o = catalog.Object{ETag: list.etag(), Metadata: m}
	if o.Content, err = q.store.space.JoinContents(q.ctx, contents); err != nil {
		return o, err
	}
	return q.commitObject(raftnode.ObjectWrite{Conditions: u.exists(), Put: &o, Delete: []string{u.name}})
}

// findParts returns the stored part for each requested one.
func (q *request) findParts(u upload, requested []requestedPart) (parts []catalog.Object, _ error) {
	for part, err := range q.partsAfter(u, 0) {
		if err != nil {
			return nil, err
		}
		want, number := requested[len(parts)], catalog.PartNumber(part.Name)
		if number < want.PartNumber {
			continue
		}
		if number > want.PartNumber || !want.matches(part) {
			break
		}
		if parts = append(parts, part); len(parts) == len(requested) {
			return parts, nil
		}
		if part.Size < minPartBytes {
			return nil, s3error.EntityTooSmall.Withf("Part %d is smaller than 5 MiB, but is not the last part.", number)
		}
	}
	if _, err := q.store.get(q.ctx, u.name); err != nil { // findUpload may have seen a stale entry
		return nil, err
	}
	return nil, s3error.InvalidPart.Withf("Part %d is missing, or has another ETag or checksum.", requested[len(parts)].PartNumber)
}

// addObjectChecksum derives the object's checksum from its parts, adds it to m, and verifies the
// value in the request, if there is one.
func (q *request) addObjectChecksum(m metadata, u upload, parts []catalog.Object) error {
	requested, err := parseChecksumRequest(q.header)
	if err := cmp.Or(err, requested.requireAlgorithm(u.metadata.algorithm())); err != nil || requested.algorithm == "" {
		return err
	}
	if err := m.setMultipartChecksum(requested.algorithm, cmp.Or(u.metadata.checksumType(), q.header.Get("X-Amz-Checksum-Type"))); err != nil {
		return err
	}
	if err := m.combineChecksums(parts); err != nil {
		return err
	}
	withoutCount, _, _ := strings.Cut(m.checksumText(), "-")
	if want := requested.want; want != "" && want != m.checksumText() && want != withoutCount {
		return s3error.BadDigest.Withf("The object does not match its %s checksum.", requested.algorithm)
	}
	return nil
}

// combineChecksums computes the checksum for the algorithm and type in m, without reading any data.
func (m metadata) combineChecksums(parts []catalog.Object) error {
	var concatenated []byte
	for _, part := range parts {
		if metadata(part.Metadata).algorithm() != m.algorithm() {
			return s3error.InvalidRequest.Withf("Part %d has no %s checksum.", catalog.PartNumber(part.Name), m.algorithm())
		}
		concatenated = append(concatenated, part.Metadata[fieldChecksum]...)
		if m.checksumType() == fullObjectChecksum {
			m[fieldChecksum] = m.algorithm().Combine(m[fieldChecksum], part.Metadata[fieldChecksum], part.Size)
		}
	}
	if m.checksumType() == compositeChecksum {
		hash := m.algorithm().New()
		hash.Write(concatenated)
		m[fieldChecksum] = hash.Sum(nil)
	}
	if len(parts) <= maxPartsWithChecksums {
		m[fieldPartChecksums] = concatenated
	}
	return nil
}

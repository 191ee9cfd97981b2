package s3

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"iter"
	"net/http"
	"regexp"

	"redhen/appliance/feature/buckets/s3/checksum"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/files/budget"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// partPageMemory is the memory in bytes for one catalog page of parts with their contents.
const partPageMemory = 1 << 20

// uploadIDPattern matches an upload ID: the time in hex, so that the uploads of a key are listed
// oldest first, and random characters.
var uploadIDPattern = regexp.MustCompile(`^[0-9a-f]{12}[0-9A-Z]{20}$`)

// upload is a multipart upload in progress. The catalog deletes its parts together with it, at the
// latest seven days after its creation.
type upload struct {
	id, name string
	metadata metadata // the headers and the checksum settings for the object
}

// exists returns the conditions for a write that must not outlive the upload.
func (u upload) exists() []catalog.ObjectCondition {
	return []catalog.ObjectCondition{{Name: u.name, Exists: true}}
}

// findUpload returns the upload that the request names. An upload's entry never changes, so writes
// may use the local copy and save a round trip. They check at their commit that it still exists.
func (q *request) findUpload() (upload, error) {
	id := q.query.Get("uploadId")
	if !uploadIDPattern.MatchString(id) {
		return upload{}, errNoSuchUpload
	}
	name := catalog.UploadName(q.key, id)
	o, err := q.store.space.GetObject(q.ctx, name, raftnode.LocalRead)
	if err != nil || q.r.Method == http.MethodGet {
		o, err = q.store.get(q.ctx, name)
	}
	return upload{id, name, o.Metadata}, err
}

// setMultipartChecksum records how the checksum of a multipart object is computed. An empty
// checksumType selects the algorithm's default.
func (m metadata) setMultipartChecksum(a checksum.Algorithm, checksumType string) error {
	switch {
	case a == "" && checksumType == "":
		return nil
	case a.IsCRC() && checksumType == fullObjectChecksum, a == checksum.CRC64NVME && checksumType == "":
	case a != "" && a != checksum.CRC64NVME && cmp.Or(checksumType, compositeChecksum) == compositeChecksum:
		m[fieldComposite] = []byte{1}
	default:
		return s3error.InvalidRequest.Withf("The checksum type %.40q cannot be used with the algorithm %q.", checksumType, a)
	}
	m[fieldAlgorithm] = []byte(a)
	return nil
}

func (q *request) createMultipartUpload() error {
	m, metadataErr := parseMetadata(q.header)
	requested, checksumErr := parseChecksumRequest(q.header)
	if err := cmp.Or(metadataErr, checksumErr); err != nil {
		return err
	}
	if err := m.setMultipartChecksum(requested.algorithm, q.header.Get("X-Amz-Checksum-Type")); err != nil {
		return err
	}
	if err := q.store.checkFreeSpace(q.ctx); err != nil {
		return err
	}
	id := fmt.Sprintf("%012x%.20s", q.cfg.Node.AgreedTime().UnixMilli(), rand.Text())
	if _, err := q.store.write(q.ctx, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.UploadName(q.key, id), Metadata: m}}); err != nil {
		return err
	}
	if m.algorithm() != "" {
		q.w.Header().Set("X-Amz-Checksum-Algorithm", string(m.algorithm()))
		q.w.Header().Set("X-Amz-Checksum-Type", m.checksumType())
	}
	return q.sendXML("InitiateMultipartUploadResult", struct {
		Bucket, Key string
		UploadID    string `xml:"UploadId"`
	}{q.bucketName, q.key, id})
}

func (q *request) uploadPart() error {
	number, numberErr := q.partNumber()
	requested, checksumErr := parseChecksumRequest(q.header)
	u, uploadErr := q.findUpload()
	if err := cmp.Or(numberErr, checksumErr, uploadErr, requested.requireAlgorithm(u.metadata.algorithm())); err != nil {
		return err
	}
	if q.isCopy() {
		return q.uploadPartCopy(u, number)
	}
	part, err := q.storeBody(requested, metadata{})
	if err != nil {
		return err
	}
	if _, err := q.commitPart(u, number, part); err != nil {
		return err
	}
	q.setPutHeaders(part)
	return nil
}

func (q *request) commitPart(u upload, number int, part catalog.Object) (catalog.Object, error) {
	part.Name = catalog.PartName(u.id, number)
	return q.store.write(q.ctx, raftnode.ObjectWrite{Conditions: u.exists(), Put: &part})
}

func (q *request) uploadPartCopy(u upload, number int) error {
	source, err := q.openCopySource()
	if err != nil {
		return err
	}
	r := byteRange{0, source.Size}
	if value := q.header.Get("X-Amz-Copy-Source-Range"); value != "" {
		first, last, ok := parseRange(value)
		if !ok || first < 0 || last < 0 {
			return s3error.InvalidArgument.Withf("x-amz-copy-source-range must be bytes=FIRST-LAST.")
		}
		if last >= source.Size {
			return s3error.InvalidRange.Withf("The source has only %d bytes.", source.Size)
		}
		r = clipRange(first, last, source.Size)
	}
	return q.sendWhenDone("CopyPartResult", func() (any, error) {
		part, err := q.copyRange(source, r, u.metadata.algorithm(), metadata{})
		if err == nil {
			part, err = q.commitPart(u, number, part)
		}
		return newCopyResult(part), err
	})
}

func (q *request) abortMultipartUpload() error {
	u, err := q.findUpload()
	if err != nil {
		return err
	}
	if _, err := q.store.write(q.ctx, raftnode.ObjectWrite{Conditions: u.exists(), Delete: []string{u.name}}); err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

// partsAfter iterates in order over the parts of u whose number is above the given one. An error
// ends the sequence.
func (q *request) partsAfter(u upload, number int) iter.Seq2[catalog.Object, error] {
	return func(yield func(catalog.Object, error) bool) {
		for after := catalog.PartName(u.id, number); after != ""; {
			page, err := q.store.list(q.ctx, catalog.ObjectQuery{Prefix: catalog.PartsPrefix(u.id), After: after, Limit: catalog.MaxObjectPage, Full: true})
			if err != nil {
				yield(catalog.Object{}, err)
				return
			}
			for _, part := range page.Objects {
				if !yield(part, nil) {
					return
				}
			}
			after = page.Next
		}
	}
}

type listedPart struct {
	PartNumber         int
	LastModified, ETag string
	Size               int64
	Checksum           *element
}

type listPartsResult struct {
	Bucket, Key, StorageClass                        string
	UploadID                                         string `xml:"UploadId"`
	ChecksumAlgorithm, ChecksumType                  string `xml:",omitempty"`
	Initiator, Owner                                 owner
	PartNumberMarker, NextPartNumberMarker, MaxParts int
	IsTruncated                                      bool
	Parts                                            []listedPart `xml:"Part"`
}

func (q *request) listParts() error {
	limit, limitErr := q.countParam("max-parts", catalog.MaxObjectPage, catalog.MaxObjectPage)
	marker, markerErr := q.countParam("part-number-marker", 0, catalog.MaxPartNumber)
	u, uploadErr := q.findUpload()
	if err := cmp.Or(limitErr, markerErr, uploadErr, budget.Reserve(q.ctx, partPageMemory)); err != nil {
		return err
	}
	result := listPartsResult{
		Bucket: q.bucketName, Key: q.key, UploadID: u.id, StorageClass: storageClass, Initiator: q.store.owner, Owner: q.store.owner,
		ChecksumAlgorithm: string(u.metadata.algorithm()), ChecksumType: u.metadata.checksumType(), PartNumberMarker: marker, MaxParts: limit,
	}
	for part, err := range q.partsAfter(u, marker) {
		if err != nil {
			return err
		}
		if len(result.Parts) == limit {
			result.IsTruncated = limit > 0
			break
		}
		number, sum := catalog.PartNumber(part.Name), metadata(part.Metadata).checksumElements().Value
		result.Parts = append(result.Parts, listedPart{number, formatXMLTime(lastModified(part)), quoteETag(part.ETag), part.Size, sum})
		result.NextPartNumberMarker = number
	}
	return q.sendXML("ListPartsResult", result)
}

package s3

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"strings"

	"redhen/appliance/feature/buckets/s3/checksum"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/appliance/files/budget"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

const copySourceHeader = "X-Amz-Copy-Source"

func (q *request) isCopy() bool { return q.header[copySourceHeader] != nil }

func (q *request) putObject() error {
	m, metadataErr := parseMetadata(q.header)
	requested, checksumErr := parseChecksumRequest(q.header)
	if err := cmp.Or(metadataErr, checksumErr); err != nil {
		return err
	}
	if q.isCopy() {
		return q.copyObject(m, requested.algorithm)
	}
	o, err := q.storeBody(requested, m)
	if err != nil {
		return err
	}
	if _, err := q.commitObject(raftnode.ObjectWrite{Put: &o}); err != nil {
		return err
	}
	q.setPutHeaders(o)
	return nil
}

// commitObject commits w, whose Put becomes the request's object if the conditional headers hold.
func (q *request) commitObject(w raftnode.ObjectWrite) (catalog.Object, error) {
	w.Put.Name = objectName(q.key)
	conditions, err := q.store.conditionsFor(q.ctx, w.Put.Name, q.precondition())
	if err != nil {
		return catalog.Object{}, err
	}
	w.Conditions = append(w.Conditions, conditions...)
	return q.store.write(q.ctx, w)
}

// setPutHeaders describes a stored object or part in the response.
func (q *request) setPutHeaders(o catalog.Object) {
	m := metadata(o.Metadata)
	q.w.Header().Set("ETag", quoteETag(o.ETag))
	m.setChecksumHeaders(q.w.Header(), m.checksumText())
}

// copySource is the object that a copy request reads.
type copySource struct {
	catalog.Object
	space         *raftnode.Space
	isDestination bool
}

// parseCopySource parses "[/]BUCKET/KEY[?versionId=ID]", where the path is percent-encoded.
func parseCopySource(value string) (bucketName, key string, err error) {
	escaped, versionID, _ := strings.Cut(value, "?versionId=")
	path, err := url.PathUnescape(escaped)
	bucketName, key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if err != nil || bucketName == "" || key == "" {
		return "", "", s3error.InvalidArgument.Withf("x-amz-copy-source must be BUCKET/KEY, percent-encoded.")
	}
	return bucketName, key, cmp.Or(checkKey(key), checkVersionID(versionID))
}

// openCopySource authorizes and finds the source, and checks the request's conditions on it.
func (q *request) openCopySource() (copySource, error) {
	bucketName, key, err := parseCopySource(q.header.Get(copySourceHeader))
	if err != nil {
		return copySource{}, err
	}
	from, err := q.openStore(bucketName, false)
	if err != nil {
		return copySource{}, err
	}
	o, err := from.get(q.ctx, objectName(from.realKey(q.ctx, key)))
	if err != nil {
		return copySource{}, err
	}
	if evaluateReadConditions(q.header, copySourceHeader+"-", o) != http.StatusOK {
		return copySource{}, errPreconditionFailed
	}
	if o.Size > manifest.MaxInlineSize {
		err = budget.Reserve(q.ctx, downloadMemory+uploadMemory)
	}
	return copySource{o, from.space, bucketName == q.bucketName && key == q.key}, err
}

func (q *request) copyObject(m metadata, algorithm checksum.Algorithm) error {
	source, err := q.openCopySource()
	if err != nil {
		return err
	}
	tags := m[taggingHeader]
	if q.header.Get("X-Amz-Tagging-Directive") != "REPLACE" {
		tags = source.Metadata[taggingHeader]
	}
	switch directive := cmp.Or(q.header.Get("X-Amz-Metadata-Directive"), "COPY"); {
	case directive == "COPY" && source.isDestination && algorithm == "":
		return s3error.InvalidRequest.Withf("Copying an object to itself must change its metadata or its checksum.")
	case directive == "COPY":
		m = metadata(source.Metadata).headers()
	case directive != "REPLACE":
		return s3error.InvalidArgument.Withf("x-amz-metadata-directive must be COPY or REPLACE.")
	}
	if m[taggingHeader] = tags; tags == nil {
		delete(m, taggingHeader)
	}
	return q.sendWhenDone("CopyObjectResult", func() (any, error) {
		o, err := q.copyContent(source, algorithm, m)
		if err == nil {
			o, err = q.commitObject(raftnode.ObjectWrite{Put: &o})
		}
		return newCopyResult(o), err
	})
}

// copyContent is like storeContent for a whole source. It shares the source's chunks, and reads
// them only to compute a checksum of another algorithm.
func (q *request) copyContent(source copySource, algorithm checksum.Algorithm, m metadata) (catalog.Object, error) {
	if algorithm != "" && algorithm != metadata(source.Metadata).algorithm() {
		return q.copyRange(source, byteRange{0, source.Size}, algorithm, m)
	}
	if err := q.store.checkFreeSpace(q.ctx); err != nil {
		return catalog.Object{}, err
	}
	for name, value := range source.Metadata {
		if strings.HasPrefix(name, fieldPrefix) && name != fieldUploadID {
			m[name] = value
		}
	}
	content, err := q.store.space.CopyContent(q.ctx, source.space, source.Content)
	return catalog.Object{ETag: source.ETag, Metadata: m, Content: content}, err
}

// copyRange is like storeContent for a range of a source.
func (q *request) copyRange(source copySource, r byteRange, algorithm checksum.Algorithm, m metadata) (catalog.Object, error) {
	content := source.space.Open(q.ctx, source.Content)
	defer content.Close()
	payload := sigv4.Payload{Reader: io.NewSectionReader(content, r.start, r.length), Size: r.length}
	return q.storeContent(newVerifiedBody(payload, checksumRequest{algorithm: algorithm}), m)
}

type copyResult struct {
	LastModified, ETag string
	checksumElements
}

func newCopyResult(o catalog.Object) copyResult {
	return copyResult{formatXMLTime(lastModified(o)), quoteETag(o.ETag), metadata(o.Metadata).checksumElements()}
}

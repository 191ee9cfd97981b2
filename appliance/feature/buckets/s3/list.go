package s3

import (
	"cmp"
	"encoding/base64"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/raftnode/fsm/catalog"
)

// listEntryMemory is the memory in bytes for one listed entry, which is dominated by its key.
const listEntryMemory = catalog.MaxObjectKeyLen

// listing is a page of objects or uploads. Its exported fields are the XML elements that all list
// responses share.
type listing struct {
	Prefix                  string
	Delimiter, EncodingType string `xml:",omitempty"`
	IsTruncated             bool
	CommonPrefixes          []struct{ Prefix listedKey }

	page  catalog.ObjectPage
	limit int
}

// listedKey is a key that is encoded only while it is sent, because encoding can triple its size.
type listedKey struct {
	key          string
	isURLEncoded bool
}

// String applies the request's encoding-type to the key.
func (k listedKey) String() string {
	if k.isURLEncoded {
		return sigv4.EscapePath(k.key)
	}
	return toStandIns.Replace(k.key)
}

// MarshalText implements encoding.TextMarshaler.
func (k listedKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

func (l listing) key(key string) listedKey { return listedKey{key, l.EncodingType != ""} }

func (l listing) encode(key string) string { return l.key(key).String() }

// nextKey returns the key after which the next page of objects begins, or "" on the last page.
func (l listing) nextKey() string { return strings.TrimPrefix(l.page.Next, catalog.ObjectPrefix) }

// list returns the page of catalog entries that follows the name after. kind is the prefix of
// their names, and limitParam is the query parameter with the page size.
func (q *request) list(kind, after, limitParam string) (l listing, err error) {
	prefix, delimiter := q.query.Get("prefix"), q.query.Get("delimiter")
	if l.EncodingType = q.query.Get("encoding-type"); l.EncodingType != "" && l.EncodingType != "url" {
		return l, s3error.InvalidArgument.Withf("encoding-type must be url.")
	}
	if l.EncodingType == "" {
		prefix = fromStandIns.Replace(prefix)
	}
	if key, ok := strings.CutPrefix(after, catalog.ObjectPrefix); ok {
		after = objectName(q.store.realKey(q.ctx, key))
	}
	l.limit, err = q.countParam(limitParam, catalog.MaxObjectPage, catalog.MaxObjectPage)
	markerKey, _, _ := strings.Cut(after[len(kind):], "\x00")
	if err := cmp.Or(err, checkKey(prefix), checkKey(delimiter), checkKey(markerKey)); err != nil {
		return l, err
	}
	if err := q.reserveTransfer(int64(l.limit)*listEntryMemory, true); err != nil {
		return l, err
	}
	if l.page, err = q.store.list(q.ctx, catalog.ObjectQuery{Prefix: kind + prefix, Delimiter: delimiter, After: after, Limit: l.limit}); err != nil {
		return l, err
	}
	l.Prefix, l.Delimiter, l.IsTruncated = l.encode(prefix), l.encode(delimiter), l.page.Next != ""
	for _, name := range l.page.CommonPrefixes {
		l.CommonPrefixes = append(l.CommonPrefixes, struct{ Prefix listedKey }{l.key(name[len(kind):])})
	}
	return l, nil
}

type listedObject struct {
	Key                listedKey
	VersionID          string `xml:"VersionId,omitempty"`
	IsLatest           bool   `xml:",omitempty"`
	LastModified, ETag string
	Size               int64
	StorageClass       string
	Owner              *owner
}

// objects returns the page's objects. They take the optional fields from template.
func (l listing) objects(template listedObject) []listedObject {
	list := make([]listedObject, 0, len(l.page.Objects))
	for _, o := range l.page.Objects {
		e := template
		e.Key, e.Size, e.StorageClass = l.key(o.Name[len(catalog.ObjectPrefix):]), o.Size, storageClass
		e.LastModified, e.ETag = formatXMLTime(lastModified(o)), quoteETag(o.ETag)
		list = append(list, e)
	}
	return list
}

func (q *request) listObjectsV1() error {
	marker := q.query.Get("marker")
	l, err := q.list(catalog.ObjectPrefix, objectName(marker), "max-keys")
	if err != nil {
		return err
	}
	return q.sendXML("ListBucketResult", struct {
		Name, Marker string
		NextMarker   string `xml:",omitempty"`
		MaxKeys      int
		listing
		Contents []listedObject
	}{q.bucketName, l.encode(marker), l.encode(l.nextKey()), l.limit, l, l.objects(listedObject{Owner: &q.store.owner})})
}

func (q *request) listObjectsV2() error {
	if q.query.Get("list-type") != "2" {
		return s3error.InvalidArgument.Withf("list-type must be 2.")
	}
	lastKey, err := base64.RawURLEncoding.DecodeString(q.query.Get("continuation-token"))
	if err != nil || checkKey(string(lastKey)) != nil {
		return s3error.InvalidArgument.Withf("The continuation token is not valid.")
	}
	startAfter := q.query.Get("start-after")
	l, err := q.list(catalog.ObjectPrefix, objectName(cmp.Or(string(lastKey), startAfter)), "max-keys")
	if err != nil {
		return err
	}
	var template listedObject
	if strings.EqualFold(q.query.Get("fetch-owner"), "true") {
		template.Owner = &q.store.owner
	}
	return q.sendXML("ListBucketResult", struct {
		Name                              string
		ContinuationToken                 []string
		NextContinuationToken, StartAfter string `xml:",omitempty"`
		MaxKeys, KeyCount                 int
		listing
		Contents []listedObject
	}{
		Name: q.bucketName, ContinuationToken: q.query["continuation-token"], StartAfter: l.encode(startAfter),
		NextContinuationToken: base64.RawURLEncoding.EncodeToString([]byte(l.nextKey())),
		MaxKeys:               l.limit, KeyCount: len(l.page.Objects) + len(l.CommonPrefixes), listing: l, Contents: l.objects(template),
	})
}

// listObjectVersions lists each object as its only version.
func (q *request) listObjectVersions() error {
	marker := q.query.Get("key-marker")
	l, err := q.list(catalog.ObjectPrefix, objectName(marker), "max-keys")
	if err != nil {
		return err
	}
	nextVersionID := ""
	if l.IsTruncated {
		nextVersionID = nullVersionID
	}
	return q.sendXML("ListVersionsResult", struct {
		Name, KeyMarker string
		VersionID       string `xml:"VersionIdMarker"`
		NextKeyMarker   string `xml:",omitempty"`
		NextVersionID   string `xml:"NextVersionIdMarker,omitempty"`
		MaxKeys         int
		listing
		Version []listedObject
	}{
		q.bucketName, l.encode(marker), q.query.Get("version-id-marker"), l.encode(l.nextKey()), nextVersionID, l.limit, l,
		l.objects(listedObject{VersionID: nullVersionID, IsLatest: true, Owner: &q.store.owner}),
	})
}

type listedUpload struct {
	Key                     listedKey
	UploadID                string `xml:"UploadId"`
	Initiated, StorageClass string
	Initiator, Owner        owner
}

func (q *request) listMultipartUploads() error {
	const afterAllIDs = "~"
	keyMarker, idMarker := q.query.Get("key-marker"), q.query.Get("upload-id-marker")
	if idMarker != "" && !uploadIDPattern.MatchString(idMarker) {
		return s3error.InvalidArgument.Withf("upload-id-marker is not an upload ID.")
	}
	l, err := q.list(catalog.UploadPrefix, catalog.UploadName(keyMarker, cmp.Or(idMarker, afterAllIDs)), "max-uploads")
	if err != nil {
		return err
	}
	var uploads []listedUpload
	nextKey, nextID := strings.TrimPrefix(l.page.Next, catalog.UploadPrefix), "" // if the page ends in a common prefix
	for _, o := range l.page.Objects {
		key, id := catalog.ParseUploadName(o.Name)
		uploads = append(uploads, listedUpload{l.key(key), id, formatXMLTime(lastModified(o)), storageClass, q.store.owner, q.store.owner})
		if o.Name == l.page.Next {
			nextKey, nextID = key, id
		}
	}
	return q.sendXML("ListMultipartUploadsResult", struct {
		Bucket, KeyMarker, NextKeyMarker string
		UploadID                         string `xml:"UploadIdMarker"`
		NextUploadID                     string `xml:"NextUploadIdMarker"`
		MaxUploads                       int
		listing
		Upload []listedUpload
	}{q.bucketName, l.encode(keyMarker), l.encode(nextKey), idMarker, nextID, l.limit, l, uploads})
}

package catalog

import (
	"fmt"
	"strconv"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Objects live in a second root of the catalog: a flat namespace whose names are compared as bytes.
// No path leads there. The first byte of a name tells what the name holds.
const (
	ObjectPrefix   = "o" // an S3 object; its key follows
	UploadPrefix   = "u" // a multipart upload; see UploadName
	PartPrefix     = "p" // a part of a multipart upload; see PartName
	LeaseName      = "l" // the lease of a service
	RunKeyName     = "k" // the access key of a service's latest run; see RunKeyMinFormatLevel
	SetAsidePrefix = "s" // a recovered object that could not take its key; HOUSE/DATE/KEY follows
)

// RunKeyMinFormatLevel is the format level from which [RunKeyName] is a valid name.
const RunKeyMinFormatLevel = 4

// Limits of objects. Lengths and sizes are in bytes.
const (
	MaxObjectKeyLen       = 1024
	MaxObjectDeletes      = 1000 // names that one write deletes
	MaxObjectConditions   = 8    // conditions of one write
	MaxPartNumber         = 10000
	MaxObjectMetadataSize = MaxPropsSize // names and values together
	MaxObjectPage         = 1000         // objects and common prefixes in one page

	maxObjectNameLen = MaxObjectKeyLen + 256
	maxETagLen       = 128
	// maxFullPageSize ends a page that includes metadata and contents, so that it fits in a frame.
	maxFullPageSize = 512 << 10
)

// Object is the value of a name in the object root.
type Object struct {
	Name    string  `cbor:"1,keyasint,omitempty"`
	Version WriteID `cbor:"2,keyasint,omitzero"` // the put that created the object
	Size    int64   `cbor:"3,keyasint,omitempty"`
	ModTime int64   `cbor:"4,keyasint,omitempty"` // when the object took its name, in Unix milliseconds
	ETag    string  `cbor:"5,keyasint,omitempty"`

	// A listing sets the following fields only if [ObjectQuery.Full] is true.
	Metadata map[string][]byte `cbor:"6,keyasint,omitempty"`
	Content  manifest.Content  `cbor:"7,keyasint,omitzero"`
	Author   ident.AccountID   `cbor:"8,keyasint,omitempty"`
	// ExpiresAt is the catalog time at which the object is deleted, or zero if it does not expire.
	ExpiresAt int64 `cbor:"9,keyasint,omitempty"`
}

// indexRow returns the fields of the object that tableObjectIndex stores.
func (o Object) indexRow() Object {
	return Object{Version: o.Version, Size: o.Size, ModTime: o.ModTime, ETag: o.ETag}
}

// UploadName returns the name of a multipart upload. The ID must not contain a zero byte. An upload
// expires after seven days, and its parts are deleted together with it.
func UploadName(key, id string) string { return UploadPrefix + key + "\x00" + id }

// ParseUploadName returns the arguments of [UploadName].
func ParseUploadName(name string) (key, id string) {
	name = strings.TrimPrefix(name, UploadPrefix)
	if i := strings.LastIndexByte(name, 0); i >= 0 {
		return name[:i], name[i+1:]
	}
	return name, ""
}

// PartsPrefix returns the prefix of the names of an upload's parts.
func PartsPrefix(id string) string { return PartPrefix + id + "\x00" }

// PartName returns the name of a part. The names of an upload's parts sort by number.
func PartName(id string, number int) string { return fmt.Sprintf("%s%05d", PartsPrefix(id), number) }

// PartNumber returns the number in the name of a part, or zero if the name has none.
func PartNumber(name string) int {
	number, _ := strconv.Atoi(name[strings.LastIndexByte(name, 0)+1:])
	return number
}

func objectKey(name string) []byte      { return append([]byte{tableObjects}, name...) }
func objectIndexKey(name string) []byte { return append([]byte{tableObjectIndex}, name...) }

// Object returns the object with the given name.
func (v View) Object(name string) (o Object, ok bool) {
	ok = v.get(objectKey(name), &o)
	return o, ok
}

// ObjectQuery selects one page of a listing.
type ObjectQuery struct {
	// Prefix includes the first byte of the names, such as [ObjectPrefix].
	Prefix string `cbor:"1,keyasint,omitempty"`
	// Delimiter groups the names that contain it after Prefix into common prefixes.
	Delimiter string `cbor:"2,keyasint,omitempty"`
	// After excludes all names and common prefixes that are not greater than it.
	After string `cbor:"3,keyasint,omitempty"`
	// Limit counts objects and common prefixes. Its default and maximum is [MaxObjectPage].
	Limit int `cbor:"4,keyasint,omitempty"`
	// Full asks for complete objects. Such a page may end before it reaches Limit.
	Full bool `cbor:"5,keyasint,omitempty"`
}

// ObjectPage is one page of a listing, in the byte order of the names.
type ObjectPage struct {
	Objects        []Object `cbor:"1,keyasint,omitempty"`
	CommonPrefixes []string `cbor:"2,keyasint,omitempty"`
	// Next is the [ObjectQuery.After] of the next page, or "" if this page is the last.
	Next string `cbor:"3,keyasint,omitempty"`
}

// ListObjects returns one page of objects. It seeks past each common prefix, so its cost depends on
// the size of the page and not on the number of objects.
func (v View) ListObjects(q ObjectQuery) (page ObjectPage) {
	if q.Limit <= 0 || q.Limit > MaxObjectPage {
		q.Limit = MaxObjectPage
	}
	keyOf := objectIndexKey
	if q.Full {
		keyOf = objectKey
	}
	last, size := "", 0
	for from := keyOf(q.After + "\x00"); from != nil; {
		rows := v.Reader.Scan(keyOf(q.Prefix), from)
		from = nil
		for k, b := range rows {
			name, isPrefix := q.group(string(k[1:]))
			switch {
			case name <= q.After: // an earlier page had this common prefix
			case len(page.Objects)+len(page.CommonPrefixes) == q.Limit || size > maxFullPageSize:
				page.Next = last
				return page
			case isPrefix:
				page.CommonPrefixes = append(page.CommonPrefixes, name)
			default:
				page.Objects = append(page.Objects, Object{Name: name})
				decode(k, b, &page.Objects[len(page.Objects)-1])
				size += len(b)
			}
			if last = name; isPrefix {
				from = keyOf(name + "\xff") // UTF-8 never contains this byte
				break
			}
		}
	}
	return page
}

// group returns the common prefix under which the query lists a name, or else the name itself.
func (q ObjectQuery) group(name string) (_ string, isPrefix bool) {
	searched := name
	if strings.HasPrefix(name, UploadPrefix) {
		key, _ := ParseUploadName(name)
		searched = name[:max(len(UploadPrefix)+len(key), len(q.Prefix))]
	}
	i := strings.Index(searched[len(q.Prefix):], q.Delimiter)
	if q.Delimiter == "" || i < 0 {
		return name, false
	}
	return name[:len(q.Prefix)+i+len(q.Delimiter)], true
}

// allObjects yields the current objects, and then those in the history.
func (v View) allObjects(yield func(o Object, isCurrent bool) bool) {
	for _, table := range []byte{tableObjects, tableObjectHistory} {
		for k, b := range v.Reader.Scan([]byte{table}, nil) {
			var o Object
			if decode(k, b, &o); !yield(o, table == tableObjects) {
				return
			}
		}
	}
}

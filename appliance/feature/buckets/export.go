package buckets

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
)

// objectSource reads the objects of buckets. [bucket.Buckets] and [backupObjects] implement it.
type objectSource interface {
	ListObjects(ctx context.Context, in bucket.Bucket, q catalog.ObjectQuery) (catalog.ObjectPage, error)
	OpenObject(ctx context.Context, in bucket.Bucket, name string) (catalog.Object, io.ReadSeekCloser, error)
}

// bucketParts returns the objects of a bucket, their metadata, and the objects that were set aside.
func bucketParts(tr *i18n.Translator, source objectSource, b bucket.Bucket) []export.Part {
	current := bucketTree{source, b, catalog.ObjectPrefix}
	return []export.Part{
		export.TreePart(b.Name, current),
		export.FilePart(b.Name+" (metadata).jsonl", current.openMetadata),
		export.OptionalPart(tr.Translate("export.aside", "name", b.Name), bucketTree{source, b, catalog.SetAsidePrefix}),
	}
}

// bucketTree presents a bucket as a tree. The path of an object is a slash followed by its key, and
// the path of a folder ends with a slash. These paths are not cleaned, because "a//b" and "a/../b"
// are valid keys.
type bucketTree struct {
	buckets objectSource
	bucket  bucket.Bucket
	prefix  string // [catalog.ObjectPrefix] or [catalog.SetAsidePrefix]
}

func (t bucketTree) objectNameOf(path string) string { return t.prefix + strings.TrimPrefix(path, "/") }

func (t bucketTree) pathOf(name string) string { return "/" + strings.TrimPrefix(name, t.prefix) }

// List implements [export.Tree].
func (t bucketTree) List(ctx context.Context, dir, after string) (list []export.Entry, _ error) {
	q := catalog.ObjectQuery{Prefix: t.objectNameOf(dir), Delimiter: "/", After: t.objectNameOf(after)}
	page, err := t.buckets.ListObjects(ctx, t.bucket, q)
	for _, o := range page.Objects {
		if name := strings.TrimPrefix(o.Name, q.Prefix); name != "" || o.Size > 0 { // an empty object "a/" only marks its folder
			list = append(list, export.Entry{Path: t.pathOf(o.Name), Name: name, Size: o.Size, ModTime: time.UnixMilli(o.ModTime), VersionID: o.ETag, OpenListed: t.versionOpener(o.Name, o.ETag)})
		}
	}
	for _, prefix := range page.CommonPrefixes {
		name := strings.TrimSuffix(strings.TrimPrefix(prefix, q.Prefix), "/")
		list = append(list, export.Entry{Path: t.pathOf(prefix), Name: name, IsDir: true})
	}
	slices.SortFunc(list, func(x, y export.Entry) int { return strings.Compare(x.Path, y.Path) })
	if len(list) > 0 {
		list[len(list)-1].HasMore = page.Next != ""
	}
	return list, err
}

func (t bucketTree) versionOpener(name, etag string) func(context.Context) (io.ReadCloser, error) {
	return func(ctx context.Context) (io.ReadCloser, error) {
		o, f, err := t.buckets.OpenObject(ctx, t.bucket, name)
		if err != nil {
			return nil, err
		} else if o.ETag != etag {
			f.Close()
			return nil, space.ErrPrecondition
		}
		return objectReader{f}, nil
	}
}

// Open implements [export.Tree].
func (t bucketTree) Open(ctx context.Context, path string, _ bool) (io.ReadCloser, int64, error) {
	o, f, err := t.buckets.OpenObject(ctx, t.bucket, t.objectNameOf(path))
	if err != nil {
		return nil, 0, err
	}
	return objectReader{f}, o.Size, nil
}

// openMetadata returns a line of JSON for each object, with its exact key and its stored headers.
func (t bucketTree) openMetadata(ctx context.Context) (io.ReadCloser, int64, error) {
	return export.OpenStream(ctx, func(ctx context.Context, w io.Writer) error {
		for q := (catalog.ObjectQuery{Prefix: t.prefix, Full: true}); ; {
			page, err := t.buckets.ListObjects(ctx, t.bucket, q)
			for _, o := range page.Objects {
				line := map[string]string{"key": strings.TrimPrefix(o.Name, t.prefix)}
				for name, value := range o.Metadata {
					if !strings.HasPrefix(name, ":") { // package s3 stores its own fields under such names
						line[name] = string(value)
					}
				}
				if err := json.NewEncoder(w).Encode(line); err != nil {
					return err
				}
			}
			if q.After = page.Next; err != nil || q.After == "" {
				return err
			}
		}
	})
}

// objectReader reads an object, and returns the errors of package space.
type objectReader struct{ io.ReadSeekCloser }

// Read implements [io.Reader].
func (r objectReader) Read(b []byte) (int, error) {
	n, err := r.ReadSeekCloser.Read(b)
	return n, spaceprovider.TranslateNodeError(err)
}

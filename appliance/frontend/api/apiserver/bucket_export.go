package apiserver

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/bucket"
	"redhen/appliance/feature/spaceprovider"
	"redhen/appliance/frontend/api"
	"redhen/raftnode/fsm/catalog"
)

// For an export, the routes that read a space present a bucket as a tree. The path of an object is
// a slash followed by its key, and the path of a folder ends with a slash. These paths are not
// cleaned, because "a//b" and "a/../b" are valid keys.

// requestedBucket returns the bucket that a request names as its space, if that space is a bucket.
func (s *server) requestedBucket(r *http.Request) (bucket.Bucket, bool) {
	all, _ := s.Buckets.All() // reading the space as files reports the same error
	for _, b := range all {
		if b.Name == r.PathValue("space") {
			return b, true
		}
	}
	return bucket.Bucket{}, false
}

func objectNameOf(path string) string { return catalog.ObjectPrefix + strings.TrimPrefix(path, "/") }

func objectPathOf(name string) string { return "/" + strings.TrimPrefix(name, catalog.ObjectPrefix) }

// listBucketFolder returns one page of a folder in a bucket.
func (s *server) listBucketFolder(r *http.Request, b bucket.Bucket) ([]api.FileEntry, error) {
	q := catalog.ObjectQuery{Prefix: objectNameOf(r.FormValue("path")), Delimiter: "/", After: objectNameOf(r.FormValue("after"))}
	page, err := s.Buckets.ListObjects(contextForFileReads(r), b, q)
	list := []api.FileEntry{}
	for _, o := range page.Objects {
		if name := strings.TrimPrefix(o.Name, q.Prefix); name != "" || o.Size > 0 { // an empty object "a/" only marks its folder
			list = append(list, api.FileEntry{Path: objectPathOf(o.Name), Name: name, Size: o.Size, ModTime: time.UnixMilli(o.ModTime), VersionID: o.ETag})
		}
	}
	for _, prefix := range page.CommonPrefixes {
		name := strings.TrimSuffix(strings.TrimPrefix(prefix, q.Prefix), "/")
		list = append(list, api.FileEntry{Path: objectPathOf(prefix), Name: name, IsDir: true})
	}
	slices.SortFunc(list, func(x, y api.FileEntry) int { return strings.Compare(x.Path, y.Path) })
	if len(list) > 0 {
		list[len(list)-1].HasMore = page.Next != ""
	}
	return list, err
}

// openRequestedObject opens an object and returns its size.
func (s *server) openRequestedObject(r *http.Request, b bucket.Bucket) (io.ReadCloser, int64, error) {
	o, f, err := s.Buckets.OpenObject(contextForFileReads(r), b, objectNameOf(r.FormValue("path")))
	if err != nil {
		return nil, 0, err
	}
	if _, err = io.CopyN(io.Discard, f, min(1, o.Size)); err == nil { // fail early, while an error response is still possible
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, 0, errors.Join(spaceprovider.TranslateNodeError(err), f.Close())
	}
	return f, o.Size, nil
}

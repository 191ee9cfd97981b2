package apiserver

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net/http"
	"strconv"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/download"
	"redhen/appliance/frontend/download/export"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// requestedTree returns the tree that a request names: all data of a user, a bucket or a space.
func (s *server) requestedTree(r *http.Request) (export.Tree, error) {
	if login := r.PathValue("login"); login != "" {
		user, err := s.Circle.AccountIncludingRemoved(login)
		return s.Export.Everything(i18n.English(), user.ID), err
	}
	name := r.PathValue("space")
	buckets, _ := s.Buckets.All() // reading the space as files reports the same error
	for _, b := range buckets {
		if b.Name == name {
			return s.Export.Bucket(b), nil
		}
	}
	fs, err := s.SpaceProvider.OwnerView(name)
	if err != nil {
		return nil, err
	}
	return s.Export.Space(fs, name), nil
}

func (s *server) handleListDir(r *http.Request) (any, error) {
	tree, err := s.requestedTree(r)
	if err != nil {
		return nil, err
	}
	entries, err := tree.List(contextForFileReads(r), cmp.Or(r.FormValue("path"), "/"), r.FormValue("after"))
	list := []api.FileEntry{}
	for _, e := range entries {
		list = append(list, api.FileEntry(e))
	}
	return list, err
}

// handleDownloadFile sends the latest version of a file, or its sidecar. If the transfer fails midway,
// the body is shorter than its Content-Length, or lacks its last chunk.
func (s *server) handleDownloadFile(w http.ResponseWriter, r *http.Request) {
	var f io.ReadCloser
	var size int64
	tree, err := s.requestedTree(r)
	if err == nil {
		f, size, err = tree.Open(contextForFileReads(r), r.FormValue("path"), r.FormValue("sidecar") == "1")
	}
	if err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	defer f.Close()
	body := bufio.NewReader(f)
	if _, err := body.Peek(1); err != nil && err != io.EOF { // fail early, while an error response is still possible
		s.writeResponse(w, nil, err)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if size < 0 {
		if _, err := io.Copy(w, body); err != nil {
			panic(http.ErrAbortHandler)
		}
		return
	}
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	if _, err := download.Copy(w, body, size); err != nil && r.Context().Err() == nil {
		s.Logger.Warn("local API download interrupted", "err", err)
	}
}

// contextForFileReads returns the context for a request that reads files. If the URL has the query
// parameter haste=1, reads with that context do not wait for boxes that are offline.
func contextForFileReads(r *http.Request) context.Context {
	if r.FormValue("haste") == "1" {
		return raftnode.WithFailFast(r.Context())
	}
	return r.Context()
}

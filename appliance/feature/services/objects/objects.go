// Package objects declares the store in which a hosted service keeps its images and snapshots.
// The function Objects of package service returns the store in the service's space, and package
// objectstest has one in memory. This package imports neither, so that its users stay small.
package objects

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"redhen/provision/ident"
)

// Author is the account as which boxes write the objects and the lease of a hosted service. It is
// empty, so a run depends on no account. The space's owner is charged for the storage.
const Author ident.AccountID = ""

// ImagePrefix must begin the name of every part of an image, and such a name must determine its
// content. A merge keeps these objects from both sides, but all others from only one side. The
// prefix "aside/" is reserved.
const ImagePrefix = "image/"

// UnsavedPrefix must begin the name of every other object that is written without the lease. A merge
// treats these objects like the parts of images.
const UnsavedPrefix = "snapshots/aside/"

var (
	// ErrFenced means that a write changed nothing because its run no longer holds the lease.
	ErrFenced = errors.New("the run no longer holds the lease")
	// ErrFull means that a quota or a full disk refused an object. Deletions still work.
	ErrFull = errors.New("no room for the object")
	// ErrUnavailable means that too few houses answer at the moment. A write may still take effect.
	ErrUnavailable = errors.New("the store is unavailable")
)

// Entry describes an object.
type Entry struct {
	Name    string
	Size    int64
	Meta    []byte
	ModTime time.Time // when the object was stored, or when a merge brought a part of an image
}

// Store is a flat namespace of objects whose names are UTF-8 text of at most 512 bytes. It is safe
// for concurrent use. After an error other than those named here, a write may still take effect.
type Store interface {
	// Put stores or replaces an object, and returns when a majority of the houses has it.
	Put(ctx context.Context, name string, body io.Reader, meta []byte) error
	// Create is like Put, but returns fs.ErrExist if the name is taken.
	Create(ctx context.Context, name string, body io.Reader, meta []byte) error
	// Open returns fs.ErrNotExist if there is no such object. The reader works until ctx is done.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List yields, in name order, the objects whose names have the prefix and are greater than after.
	// Like Open, it sees this box's own writes, but may miss recent ones of other boxes.
	List(ctx context.Context, prefix, after string) iter.Seq2[Entry, error]
	// Barrier waits until Open and List see every completed write. It needs a majority, and waits
	// for one until ctx is done.
	Barrier(ctx context.Context) error
	// Delete removes objects permanently, in order and 1,000 at a time. They need not exist.
	Delete(ctx context.Context, names ...string) error
	// Fenced returns the same store, but its writes fail with [ErrFenced] unless the service's lease
	// has the given ETag.
	Fenced(etag string) Store
}

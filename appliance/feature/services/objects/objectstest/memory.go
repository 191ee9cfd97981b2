// Package objectstest has an [objects.Store] in memory, for tests that need no circle.
package objectstest

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/feature/services/objects"
)

// Store follows the contract of [objects.Store].
type Store struct {
	*state
	fence *string
}

type state struct {
	mu      sync.Mutex
	entries map[string]objects.Entry
	bodies  map[string][]byte
	lease   string
}

// New returns an empty store whose lease is free.
func New() Store {
	return Store{state: &state{entries: map[string]objects.Entry{}, bodies: map[string][]byte{}}}
}

// SetLease gives the lease an ETag.
func (s Store) SetLease(etag string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lease = etag
}

// Fenced implements [objects.Store].
func (s Store) Fenced(etag string) objects.Store { return Store{s.state, &etag} }

// Barrier implements [objects.Store].
func (s Store) Barrier(ctx context.Context) error { return ctx.Err() }

// Put implements [objects.Store].
func (s Store) Put(ctx context.Context, name string, body io.Reader, meta []byte) error {
	return s.put(ctx, name, body, meta, true)
}

// Create implements [objects.Store].
func (s Store) Create(ctx context.Context, name string, body io.Reader, meta []byte) error {
	return s.put(ctx, name, body, meta, false)
}

func (s Store) put(ctx context.Context, name string, body io.Reader, meta []byte, mayReplace bool) error {
	b, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return s.write(ctx, func() error {
		if _, exists := s.entries[name]; exists && !mayReplace {
			return fs.ErrExist
		}
		s.entries[name], s.bodies[name] = objects.Entry{Name: name, Size: int64(len(b)), Meta: bytes.Clone(meta), ModTime: time.Now()}, b
		return nil
	})
}

// Delete implements [objects.Store].
func (s Store) Delete(ctx context.Context, names ...string) error {
	return s.write(ctx, func() error {
		for _, name := range names {
			delete(s.entries, name)
			delete(s.bodies, name)
		}
		return nil
	})
}

func (s Store) write(ctx context.Context, change func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.fence != nil && (s.lease == "" || *s.fence != s.lease):
		return objects.ErrFenced
	}
	return change()
}

// Open implements [objects.Store].
func (s Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b, ok := s.bodies[name]; ok {
		return io.NopCloser(bytes.NewReader(b)), ctx.Err()
	}
	return nil, fs.ErrNotExist
}

// List implements [objects.Store].
func (s Store) List(_ context.Context, prefix, after string) iter.Seq2[objects.Entry, error] {
	return func(yield func(objects.Entry, error) bool) {
		s.mu.Lock()
		entries := maps.Clone(s.entries)
		s.mu.Unlock()
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			if strings.HasPrefix(name, prefix) && name > after && !yield(entries[name], nil) {
				return
			}
		}
	}
}

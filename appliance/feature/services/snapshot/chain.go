package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/provision/wire"
)

// The names of objects start with these prefixes.
const (
	deltaPrefix = "snapshots/delta/"
	copyPrefix  = "snapshots/copy/"
	basePrefix  = "snapshots/base/"
	asidePrefix = objects.UnsavedPrefix
)

// metadata is stored with an object, and is known without opening the object.
type metadata struct {
	ID        uint64 `cbor:"1,keyasint"`           // random and never zero
	Previous  uint64 `cbor:"2,keyasint,omitempty"` // the ID that it applies to; zero is an empty directory
	Run       uint64 `cbor:"3,keyasint,omitempty"` // see [state]
	Time      int64  `cbor:"4,keyasint,omitempty"` // Unix milliseconds
	LabelHash uint64 `cbor:"5,keyasint,omitempty"`
	ParentSeq uint64 `cbor:"6,keyasint,omitempty"` // the number of Previous, for a base or a set-aside snapshot
}

// object is a stored delta. The zero value stands for the empty directory before the first snapshot.
type object struct {
	prefix   string
	seq      uint64
	size     int64
	storedAt time.Time // by the circle's clock
	metadata
}

// name inverts the number, so that the store lists the newest object first.
func (o object) name() string { return fmt.Sprintf("%s%016x", o.prefix, ^o.seq) }

func (o object) damaged(cause error) error {
	return fmt.Errorf("%w: number %d: %v", ErrDamaged, o.seq, cause)
}

const latest = ^uint64(0)

// listObjects yields objects from the number seq downwards. An object with invalid metadata has
// the ID zero.
func listObjects(ctx context.Context, store Store, prefix string, seq uint64) iter.Seq2[object, error] {
	return func(yield func(object, error) bool) {
		after := ""
		if seq != latest {
			after = object{prefix: prefix, seq: seq + 1}.name()
		}
		for e, err := range store.List(ctx, prefix, after) {
			inverted, nameErr := strconv.ParseUint(strings.TrimPrefix(e.Name, prefix), 16, 64)
			o := object{prefix: prefix, seq: ^inverted, size: e.Size, storedAt: e.ModTime}
			if wire.Unmarshal(e.Meta, &o.metadata) != nil {
				o.metadata = metadata{}
			}
			if (err != nil || nameErr == nil) && !yield(o, err) {
				return
			}
		}
	}
}

// newestObject returns the first result of [listObjects], or the zero object.
func newestObject(ctx context.Context, store Store, prefix string, seq uint64) (object, error) {
	for o, err := range listObjects(ctx, store, prefix, seq) {
		return o, err
	}
	return object{}, nil
}

// findSnapshot returns the delta of a snapshot, or [ErrNotFound].
func findSnapshot(ctx context.Context, store Store, seq uint64) (object, error) {
	prefix := deltaPrefix
	if seq >= minAsideSeq {
		prefix = asidePrefix
	}
	o, err := newestObject(ctx, store, prefix, seq)
	if err != nil || o.seq != seq || seq == 0 {
		return object{}, cmp.Or(err, ErrNotFound)
	}
	return o, nil
}

// listBases returns the bases by the ID of their snapshot.
func listBases(ctx context.Context, store Store) (map[uint64]object, error) {
	bases := map[uint64]object{}
	for o, err := range listObjects(ctx, store, basePrefix, latest) {
		if err != nil {
			return nil, err
		}
		bases[o.ID] = o
	}
	return bases, nil
}

// listAncestors yields a snapshot and its predecessors, and fails where one is missing.
func listAncestors(ctx context.Context, store Store, seq uint64) iter.Seq2[object, error] {
	return func(yield func(object, error) bool) {
		want := object{seq: seq}
		if seq >= minAsideSeq {
			o, err := findSnapshot(ctx, store, seq)
			if !yield(o, err) || o.Previous == 0 {
				return
			}
			want.seq, want.ID = o.ParentSeq, o.Previous
		}
		for o, err := range listObjects(ctx, store, deltaPrefix, want.seq) {
			if err == nil && (o.seq != want.seq || o.ID == 0 || o.ID != cmp.Or(want.ID, o.ID)) {
				break
			}
			if !yield(o, err) || o.Previous == 0 {
				return
			}
			want.seq, want.ID = o.seq-1, o.Previous
		}
		if want.ID == 0 {
			yield(want, fmt.Errorf("%w: number %d", ErrNotFound, seq))
		} else {
			yield(want, want.damaged(fs.ErrNotExist))
		}
	}
}

// findChain returns objects that lead from an empty directory to a snapshot, and that check
// accepts. If a base is unreadable, it tries the one before.
func findChain(ctx context.Context, store Store, seq uint64, check func([]object) error) ([]object, error) {
	bases, err := listBases(ctx, store)
	if err != nil || seq == 0 {
		return nil, err
	}
	var deltas []object // newest first
	var damage error
	try := func(start ...object) ([]object, error) {
		chain := slices.Concat(deltas, start)
		slices.Reverse(chain)
		return chain, check(chain)
	}
	for o, err := range listAncestors(ctx, store, seq) {
		if err != nil {
			return nil, cmp.Or(damage, err)
		}
		if base, ok := bases[o.ID]; ok {
			chain, err := try(base, object{prefix: copyPrefix, seq: base.ParentSeq, metadata: metadata{ID: base.Previous}})
			if err == nil || damage != nil && damage.Error() == err.Error() {
				return chain, err // the same error twice does not depend on the base
			}
			damage = err
		}
		deltas = append(deltas, o)
	}
	return try()
}

func readChain(ctx context.Context, store Store, chain []object, apply func(*record) error) error {
	for _, o := range chain {
		if err := readObject(ctx, store, o, apply); err != nil {
			return err
		}
	}
	return nil
}

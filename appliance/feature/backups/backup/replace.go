package backup

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/feature/backups/format"
)

// replacingStore makes a run send damaged objects again. A target has no keys, so it cannot tell that
// an object with a right checksum does not decrypt.
type replacingStore struct {
	format.Store
	damaged *format.NameSet // is not modified
}

// Names omits the damaged objects.
func (s replacingStore) Names(ctx context.Context) (*format.NameSet, error) {
	names, err := s.Store.Names(ctx)
	if err != nil {
		return nil, err
	}
	for i := range format.Buckets {
		if len(s.damaged.Bucket(i)) > 0 {
			names.SetBucket(i, slices.DeleteFunc(names.Bucket(i), s.damaged.Has))
		}
	}
	return names, nil
}

// Put replaces a damaged object. At an older partner the object stays, which the next check reports.
func (s replacingStore) Put(ctx context.Context, name format.Name, data []byte) error {
	if replacer, ok := s.Store.(format.Replacer); ok && s.damaged.Has(name) {
		if err := replacer.Replace(ctx, name, data); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return s.Store.Put(ctx, name, data)
}

package relay

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/statedir"
)

// loadKey reads the key of a relay, and makes one at the first start.
func loadKey(dir string) (ident.Key, error) {
	path := filepath.Join(dir, statedir.Key)
	b, err := atomicfile.Read(path, 4<<10)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return makeKey(path)
	case err != nil:
		return ident.Key{}, fmt.Errorf("read box key: %w", err)
	}
	key, err := keyfile.Decode(b)
	if err != nil {
		return key, fmt.Errorf("read box key %s: %w", path, err)
	}
	return key, nil
}

func makeKey(path string) (ident.Key, error) {
	key, err := ident.NewKey(nil)
	if err != nil {
		return ident.Key{}, err
	}
	if err := atomicfile.Replace(path, keyfile.Encode(key)); err != nil {
		return ident.Key{}, fmt.Errorf("make box key: %w", err)
	}
	return key, nil
}

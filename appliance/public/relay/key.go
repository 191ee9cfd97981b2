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

// loadOrCreateKey reads the relay's key from dir. It generates the key on the first start.
func loadOrCreateKey(dir string) (ident.Key, error) {
	path := filepath.Join(dir, statedir.KeyFile)
	b, err := atomicfile.Read(path, 4<<10)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return createKey(path)
	case err != nil:
		return ident.Key{}, fmt.Errorf("read box key: %w", err)
	}
	key, err := keyfile.Decode(b)
	if err != nil {
		return key, fmt.Errorf("read box key %s: %w", path, err)
	}
	return key, nil
}

func createKey(path string) (ident.Key, error) {
	key, err := ident.NewKey(nil)
	if err != nil {
		return ident.Key{}, err
	}
	if err := atomicfile.Replace(path, keyfile.Encode(key)); err != nil {
		return ident.Key{}, fmt.Errorf("make box key: %w", err)
	}
	return key, nil
}

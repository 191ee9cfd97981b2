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
	key, err := loadKey(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return createKey(dir)
	}
	return key, err
}

func loadKey(dir string) (ident.Key, error) {
	path := filepath.Join(dir, statedir.KeyFile)
	b, err := atomicfile.Read(path, 4<<10)
	if err != nil {
		return ident.Key{}, fmt.Errorf("read box key: %w", err)
	}
	key, err := keyfile.Decode(b)
	if err != nil {
		return key, fmt.Errorf("read box key %s: %w", path, err)
	}
	return key, nil
}

func createKey(dir string) (ident.Key, error) {
	key, err := ident.NewKey(nil)
	if err != nil {
		return ident.Key{}, err
	}
	if err := replaceFile(dir, statedir.KeyFile, keyfile.Encode(key)); err != nil {
		return ident.Key{}, fmt.Errorf("make box key: %w", err)
	}
	return key, nil
}

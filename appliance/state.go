package appliance

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"redhen/appliance/boxkey"
	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
)

// loadKey reads the key of a relay, and makes one at the first start.
func loadKey(dir string) (ident.Key, error) {
	path := filepath.Join(dir, statedir.Key)
	b, err := onefile.Read(path, 4<<10)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return makeKey(path)
	case err != nil:
		return ident.Key{}, fmt.Errorf("read box key: %w", err)
	}
	key, err := boxkey.Decode(b)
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
	if err := onefile.Replace(path, boxkey.Encode(key)); err != nil {
		return ident.Key{}, fmt.Errorf("make box key: %w", err)
	}
	return key, nil
}

// ErrInUse says that another process runs on the state directory.
var ErrInUse = errors.New("another redhen runs on this state directory")

// lock makes the state directory this process's own until unlock.
func lock(dir string) (unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("state directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, statedir.Lock), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("state directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, ErrInUse
	}
	return func() { f.Close() }, nil
}

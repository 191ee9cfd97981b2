package relay

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

const (
	stateFile        = "relay.json"
	stateVersion     = 1
	maxStateFileSize = 64 << 20
)

// rosterFile returns the name of the file that holds the best known roster chain of a circle.
func rosterFile(circle ident.CircleID) string { return "roster-" + string(circle) + ".cbor" }

// SeedFiles returns the names of the files that [Admin.Init] creates in the state directory.
func SeedFiles() []string { return []string{statedir.KeyFile, stateFile} }

// readState reads the state file in dir, and returns its content too. A missing file yields an
// empty state. A damaged file is an error, because an empty state would free every name.
func readState(dir string) (*state, []byte, error) {
	path := filepath.Join(dir, stateFile)
	s := newState()
	content, err := atomicfile.Read(path, maxStateFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read relay state: %w", err)
	}
	s.Version = 0
	err = json.Unmarshal(content, s)
	if s.Version > stateVersion {
		return nil, nil, fmt.Errorf("%s was written by a newer release of redhen", path)
	}
	if err != nil || s.Version != stateVersion || s.Invitations == nil || s.Circles == nil || s.Labels == nil || s.Claims == nil {
		return nil, nil, fmt.Errorf("%s is damaged: restore it from a backup", path)
	}
	return s, content, nil
}

// updateState applies change to the state in dir, and writes the result if it differs. If change
// fails, nothing is written. The running relay and the operator's commands both call updateState,
// so it holds a lock on the directory.
func updateState(dir string, change func(*state) error) error {
	lock, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("open state directory: %w", err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock state directory: %w", err)
	}
	s, before, err := readState(dir)
	if err != nil {
		return err
	}
	if err := change(s); err != nil {
		return err
	}
	after, err := json.Marshal(s)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	if len(after) > maxStateFileSize {
		return fmt.Errorf("write relay state: %w", atomicfile.ErrTooLarge)
	}
	return replaceFile(dir, stateFile, after)
}

// replaceFile atomically replaces a file in the state directory. Unlike [atomicfile.Replace], it is
// safe for root to use in the service user's directory: it follows no symbolic link, and it gives
// the file to the directory's owner.
func replaceFile(dir, name string, content []byte) error {
	path := filepath.Join(dir, name)
	tmp := path + statedir.SuffixNew
	os.Remove(tmp) // a crash may have left the file behind; a failure shows in the next step
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, chownToOwnerOf(dir, f), f.Sync(), f.Close()); err != nil {
		os.Remove(tmp)
		return fmt.Errorf("write %s: %w", path, err)
	}
	return atomicfile.Rename(tmp, path)
}

func chownToOwnerOf(dir string, f *os.File) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 && owner.Uid != 0 {
		return f.Chown(int(owner.Uid), int(owner.Gid))
	}
	return nil
}

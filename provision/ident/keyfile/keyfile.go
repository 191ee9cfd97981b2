// Package keyfile keeps the key of a box, twice, and finds it again when a copy is damaged.
//
// What a key file holds is believed only where it fits what else is on the disk: a flipped
// byte may give another good key, and the spare may be that of a life which has ended.
package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// ErrKeyLost says that neither copy gives the key that the box's data belongs to.
var ErrKeyLost = errors.New("the key of this box is missing, damaged, or another box's")

// FilePair is what the two key files of a state directory held when they were read.
type FilePair struct {
	dir             string
	primary, backup []byte
	readErr         error // why a file that is there could not be read
}

// Read reads both files, as far as they can be.
func Read(dir string) FilePair {
	c := FilePair{dir: dir}
	c.primary, c.backup = c.readFile(statedir.KeyFile), c.readFile(statedir.BackupKeyFile)
	return c
}

func (c *FilePair) readFile(name string) []byte {
	b, err := atomicfile.Read(filepath.Join(c.dir, name), maxKeyFileSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, atomicfile.ErrTooLarge) && !errors.Is(err, syscall.EISDIR) {
		c.readErr = fmt.Errorf("read box key: %w", err)
	}
	return b
}

// HasChanged reports whether the files hold something else by now.
func (c FilePair) HasChanged() bool {
	now := Read(c.dir)
	return !bytes.Equal(now.primary, c.primary) || !bytes.Equal(now.backup, c.backup)
}

// LoadOrGenerate returns the key of a box that has nothing of a circle: that of its first file, else a new one. The
// spare does not count: a redhen that knows of none leaves it behind when the box begins anew.
func (c FilePair) LoadOrGenerate() (ident.Key, error) {
	if key, err := Decode(c.primary); err == nil {
		return key, nil
	}
	return ident.NewKey(nil)
}

// Recover returns the key of a box that has something of a circle; it never makes one. Owners are the boxes that
// its data says it is. Only where there are none, the lists count, the surest first: of boxes among which it
// should be. The error is ErrKeyLost, or says that a file may not be read.
func (c FilePair) Recover(owners iter.Seq[ident.BoxID], candidateLists ...[]ident.BoxID) (ident.Key, error) {
	hasOwners := false
	for owner := range owners {
		if key, ok := c.findMatchingKey([]ident.BoxID{owner}); ok {
			return key, nil
		}
		hasOwners = true
	}
	if hasOwners {
		return ident.Key{}, c.keyLostError()
	}
	for _, candidates := range candidateLists {
		if key, ok := c.findMatchingKey(candidates); ok {
			return key, nil
		}
	}
	if key, err := Decode(c.primary); err == nil && (containsKey(c.backup, key) || len(c.backup)+len(slices.Concat(candidateLists...)) == 0) {
		return key, nil
	}
	return ident.Key{}, c.keyLostError()
}

func (c FilePair) keyLostError() error {
	if errors.Is(c.readErr, fs.ErrPermission) {
		return c.readErr
	}
	return errors.Join(ErrKeyLost, c.readErr)
}

// findMatchingKey looks for the key of one of the boxes. The spare comes first: it is the other file that
// people copy from box to box.
func (c FilePair) findMatchingKey(candidates []ident.BoxID) (ident.Key, bool) {
	files := [][]byte{c.backup, c.primary}
	for _, file := range files {
		if key, err := Decode(file); err == nil && slices.Contains(candidates, key.BoxID()) {
			return key, true
		}
	}
	if len(candidates) == 0 {
		return ident.Key{}, false
	}
	for _, file := range slices.CompactFunc(files, bytes.Equal) {
		for key := range repairCandidates(file) {
			if slices.Contains(candidates, key.BoxID()) {
				return key, true
			}
		}
	}
	return ident.Key{}, false
}

// IsPrimaryIntact reports whether the first file held the key.
func (c FilePair) IsPrimaryIntact(key ident.Key) bool { return containsKey(c.primary, key) }

func containsKey(file []byte, key ident.Key) bool {
	k, err := Decode(file)
	return err == nil && k.BoxID() == key.BoxID()
}

// Store has both files hold the key. What else the first one held is kept aside.
func (c FilePair) Store(key ident.Key) (err error) {
	if backupPath := filepath.Join(c.dir, statedir.BackupKeyFile); !containsKey(c.backup, key) {
		err = atomicfile.Replace(backupPath, Encode(key))
	}
	if c.IsPrimaryIntact(key) || err != nil { // the first may be all that there is of the key
		return err
	}
	primaryPath := filepath.Join(c.dir, statedir.KeyFile)
	err = os.Rename(primaryPath, fmt.Sprintf("%s%s%d", primaryPath, statedir.SuffixQuarantined, time.Now().UnixMilli()))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set box key aside: %w", err)
	}
	return atomicfile.Replace(primaryPath, Encode(key))
}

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

// ErrLost says that neither copy gives the key that the box's data belongs to.
var ErrLost = errors.New("the key of this box is missing, damaged, or another box's")

// Copies is what the two key files of a state directory held when they were read.
type Copies struct {
	dir          string
	first, spare []byte
	unread       error // why a file that is there could not be read
}

// Read reads both files, as far as they can be.
func Read(dir string) Copies {
	c := Copies{dir: dir}
	c.first, c.spare = c.read(statedir.Key), c.read(statedir.SpareKey)
	return c
}

func (c *Copies) read(name string) []byte {
	b, err := atomicfile.Read(filepath.Join(c.dir, name), maxFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, atomicfile.ErrTooLarge) && !errors.Is(err, syscall.EISDIR) {
		c.unread = fmt.Errorf("read box key: %w", err)
	}
	return b
}

// Changed reports whether the files hold something else by now.
func (c Copies) Changed() bool {
	now := Read(c.dir)
	return !bytes.Equal(now.first, c.first) || !bytes.Equal(now.spare, c.spare)
}

// Fresh returns the key of a box that has nothing of a circle: that of its first file, else a new one. The
// spare does not count: a redhen that knows of none leaves it behind when the box begins anew.
func (c Copies) Fresh() (ident.Key, error) {
	if key, err := Decode(c.first); err == nil {
		return key, nil
	}
	return ident.NewKey(nil)
}

// Find returns the key of a box that has something of a circle; it never makes one. Owners are the boxes that
// its data says it is. Only where there are none, the lists count, the surest first: of boxes among which it
// should be. The error is ErrLost, or says that a file may not be read.
func (c Copies) Find(owners iter.Seq[ident.BoxID], lists ...[]ident.BoxID) (ident.Key, error) {
	owned := false
	for owner := range owners {
		if key, ok := c.search([]ident.BoxID{owner}); ok {
			return key, nil
		}
		owned = true
	}
	if owned {
		return ident.Key{}, c.lost()
	}
	for _, among := range lists {
		if key, ok := c.search(among); ok {
			return key, nil
		}
	}
	if key, err := Decode(c.first); err == nil && (holds(c.spare, key) || len(c.spare)+len(slices.Concat(lists...)) == 0) {
		return key, nil
	}
	return ident.Key{}, c.lost()
}

func (c Copies) lost() error {
	if errors.Is(c.unread, fs.ErrPermission) {
		return c.unread
	}
	return errors.Join(ErrLost, c.unread)
}

// search looks for the key of one of the boxes. The spare comes first: it is the other file that
// people copy from box to box.
func (c Copies) search(among []ident.BoxID) (ident.Key, bool) {
	files := [][]byte{c.spare, c.first}
	for _, file := range files {
		if key, err := Decode(file); err == nil && slices.Contains(among, key.BoxID()) {
			return key, true
		}
	}
	if len(among) == 0 {
		return ident.Key{}, false
	}
	for _, file := range slices.CompactFunc(files, bytes.Equal) {
		for key := range near(file) {
			if slices.Contains(among, key.BoxID()) {
				return key, true
			}
		}
	}
	return ident.Key{}, false
}

// Whole reports whether the first file held the key.
func (c Copies) Whole(key ident.Key) bool { return holds(c.first, key) }

func holds(file []byte, key ident.Key) bool {
	k, err := Decode(file)
	return err == nil && k.BoxID() == key.BoxID()
}

// Keep has both files hold the key. What else the first one held is kept aside.
func (c Copies) Keep(key ident.Key) (err error) {
	if spare := filepath.Join(c.dir, statedir.SpareKey); !holds(c.spare, key) {
		err = atomicfile.Replace(spare, Encode(key))
	}
	if c.Whole(key) || err != nil { // the first may be all that there is of the key
		return err
	}
	first := filepath.Join(c.dir, statedir.Key)
	err = os.Rename(first, fmt.Sprintf("%s%s%d", first, statedir.DotDamaged, time.Now().UnixMilli()))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set box key aside: %w", err)
	}
	return atomicfile.Replace(first, Encode(key))
}

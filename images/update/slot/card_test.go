package slot

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing/fstest"
)

// card is a FAT in memory, whose power can be cut within any change.
type card struct {
	held    map[string][]byte
	rng     *rand.Rand
	changes int // until the power is cut; below 0: it is not
}

var _ files = (*card)(nil)

// cut reports whether the power is cut within this change.
func (c *card) cut() bool {
	c.changes--
	return c.changes == -1
}

func (c *card) create(name string, content []byte) error {
	if c.cut() {
		c.held[name] = content[:c.rng.IntN(len(content)+1)]
		panic(powerCut{})
	}
	c.held[name] = bytes.Clone(content)
	return nil
}

func (c *card) replace(name string, content []byte) error {
	cut := c.cut()
	if !cut || c.rng.IntN(2) == 0 {
		c.held[name] = bytes.Clone(content)
	}
	if cut {
		panic(powerCut{})
	}
	return nil
}

func (c *card) remove(name string) error {
	if c.cut() {
		panic(powerCut{})
	}
	delete(c.held, name)
	return nil
}

// Open implements fs.FS.
func (c *card) Open(name string) (fs.File, error) {
	all := fstest.MapFS{}
	for file, content := range c.held {
		if strings.HasPrefix(file, name) {
			all[file] = &fstest.MapFile{Data: content}
		}
	}
	return all.Open(name)
}

// ReadFile implements fs.ReadFileFS.
func (c *card) ReadFile(name string) ([]byte, error) {
	if content, ok := c.held[name]; ok {
		return content, nil
	}
	return nil, fs.ErrNotExist
}

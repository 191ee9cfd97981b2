package slot

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing/fstest"
)

// fakeFAT is an in-memory boot partition that can simulate a power cut during any change.
type fakeFAT struct {
	contents        map[string][]byte
	rng             *rand.Rand
	changesUntilCut int // number of changes that remain before the power cut; negative for no cut
}

var _ bootFS = (*fakeFAT)(nil)

// shouldCutPower counts one change and reports whether the power is cut during it.
func (c *fakeFAT) shouldCutPower() bool {
	c.changesUntilCut--
	return c.changesUntilCut == -1
}

func (c *fakeFAT) create(name string, content []byte) error {
	if c.shouldCutPower() {
		c.contents[name] = content[:c.rng.IntN(len(content)+1)]
		panic(powerCut{})
	}
	c.contents[name] = bytes.Clone(content)
	return nil
}

func (c *fakeFAT) replace(name string, content []byte) error {
	cut := c.shouldCutPower()
	if !cut || c.rng.IntN(2) == 0 {
		c.contents[name] = bytes.Clone(content)
	}
	if cut {
		panic(powerCut{})
	}
	return nil
}

func (c *fakeFAT) remove(name string) error {
	if c.shouldCutPower() {
		panic(powerCut{})
	}
	delete(c.contents, name)
	return nil
}

// Open implements fs.FS.
func (c *fakeFAT) Open(name string) (fs.File, error) {
	all := fstest.MapFS{}
	for file, content := range c.contents {
		if strings.HasPrefix(file, name) {
			all[file] = &fstest.MapFile{Data: content}
		}
	}
	return all.Open(name)
}

// ReadFile implements fs.ReadFileFS.
func (c *fakeFAT) ReadFile(name string) ([]byte, error) {
	if content, ok := c.contents[name]; ok {
		return content, nil
	}
	return nil, fs.ErrNotExist
}

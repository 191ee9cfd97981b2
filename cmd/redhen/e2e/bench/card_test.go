//go:build bench

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// card is ext4 on a loop device, which counts what is really read and written.
type card struct{ image, dir string }

func newCard(t *testing.T) card {
	c := card{filepath.Join(t.TempDir(), "image"), t.TempDir()}
	run(t, "truncate -s 32G %[1]s\nmkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 %[1]s", c.image)
	c.mount(t)
	t.Cleanup(func() { run(t, "umount %s", c.dir) })
	return c
}

// mount mounts it as images/init has a card mounted.
func (c card) mount(t *testing.T) { run(t, "mount -o loop,noatime,lazytime %s %s", c.image, c.dir) }

// chill has the system forget what it holds of the card in memory.
func (c card) chill(t *testing.T) {
	run(t, "umount %s", c.dir)
	c.mount(t)
}

func (c card) read(t *testing.T) float64    { return c.bytes(t, 2) }
func (c card) written(t *testing.T) float64 { return c.bytes(t, 6) }

// bytes reads a count of sectors (Linux, Documentation/block/stat.rst).
func (c card) bytes(t *testing.T, field int) float64 {
	var dir syscall.Stat_t
	must(t, syscall.Stat(c.dir, &dir))
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", dir.Dev>>8&0xfff, dir.Dev&0xff|dir.Dev>>12&^0xff))
	must(t, err)
	sectors, err := strconv.ParseFloat(strings.Fields(string(stat))[field], 64)
	must(t, err)
	return 512 * sectors
}

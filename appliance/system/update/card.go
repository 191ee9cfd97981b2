package update

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/slot"
)

// Card is the System of a box that runs from one of the two slots of a card.
type Card struct {
	slot.Loader
	Boot string                   // where the FAT is mounted
	Root func(layout.Slot) string // the device, or file, of a slot's root
}

var _ System = Card{}

// Card returns the card that a box runs from; false where it has none, as for a nil Config.
func (c *Config) Card() (card Card, ok bool) {
	if c != nil {
		card, ok = c.System.(Card)
	}
	return card, ok
}

// Here returns the Config of the running box without what the box adds. The error is
// slot.ErrNoSlots on a computer that does not run from a card.
func Here() (Config, error) {
	l, err := slot.Open()
	if err != nil {
		return Config{}, err
	}
	root := os.DirFS("/")
	about, err := layout.ReadAbout(root)
	if err != nil {
		return Config{}, err
	}
	disk, err := layout.RunningDisk(root)
	if err != nil {
		return Config{}, err
	}
	keys, err := trusted(root)
	if err != nil {
		return Config{}, err
	}
	card := Card{Loader: l, Boot: layout.BootDir, Root: func(s layout.Slot) string { return disk.Part(s.RootPart()) }}
	return Config{System: card, Running: about, Keys: keys}, nil
}

// trusted reads whose updates an image installs: keys in hex, one a line.
func trusted(root fs.FS) (keys []ed25519.PublicKey, err error) {
	b, err := layout.ReadSmall(root, path.Join(layout.AboutDir[1:], layout.TrustedFile))
	if err != nil {
		return nil, fmt.Errorf("whose updates are installed: %w", err)
	}
	for _, word := range strings.Fields(string(b)) {
		k, err := hex.DecodeString(word)
		if err != nil || len(k) != ed25519.PublicKeySize || len(keys) == layout.MaxTrusted {
			return nil, fmt.Errorf("whose updates are installed: %.80q is no key", word)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// Try implements System.
func (c Card) Try(h bundle.Header) error {
	to := c.Running().Other()
	if _, pi := c.Loader.(*slot.Pi); pi {
		return c.Loader.Try(h.Release, h.Lines.Pi(to))
	}
	return c.Loader.Try(h.Release, h.Lines.UEFI(to))
}

// Fill implements System: it writes the slot that does not run.
func (c Card) Fill(d *bundle.Reader) error {
	if err := c.Clear(); err != nil {
		return err
	}
	to := c.Running().Other()
	dir := filepath.Join(c.Boot, filepath.FromSlash(to.Dir()))
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	fat, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer fat.Close()
	err = d.Files(func(f bundle.File, content io.Reader) error {
		if name, ok := f.Boot(); ok {
			return writeBoot(fat, name, content)
		}
		return writeRoot(c.Root(to), content)
	})
	if err != nil {
		return err
	}
	return syncTree(dir)
}

// writeBoot writes one file of a slot on the FAT.
func writeBoot(fat *os.Root, name string, content io.Reader) error {
	if err := fat.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := fat.Create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

// writeRoot writes the root of a slot over what is there.
func writeRoot(device string, content io.Reader) error {
	f, err := os.OpenFile(device, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	buf := make([]byte, 1<<20)
	_, err = io.CopyBuffer(struct{ io.Writer }{f}, content, buf)
	return errors.Join(err, f.Sync(), f.Close())
}

// syncTree puts the names of a folder and the folders below it on the disk.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// Package usbwatch notices USB sticks that are plugged into a box, and looks into them. A
// stick is never written to.
package usbwatch

import (
	"context"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"redhen/board/disk"
)

// pollInterval is how often it is looked for sticks: no udev tells.
const pollInterval = 3 * time.Second

// MountDir is where a box mounts a stick for the moment of that look.
const MountDir = "/run/redhen/stick"

// Config says where to look. All but Logger are needed.
type Config struct {
	Root     fs.FS              // the machine's /sys, rooted at /
	OnMount  func(dir string)   // is shown the files of a stick while it is mounted
	Mount    func(string) error // mounts a partition by its name, for reading, at Dir
	MountDir string
	Logger   *slog.Logger // nil: none
}

// Watch shows each stick that is plugged in once, until ctx ends; it returns nil. What is
// plugged in when it begins is shown, too.
func Watch(ctx context.Context, c Config) error {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	seen := map[string]bool{}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		present := map[string]bool{}
		for _, name := range usbPartitions(disk.List(c.Root)) {
			present[name] = true
			if !seen[name] {
				c.inspect(name)
			}
		}
		seen = present
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// inspect mounts a partition, shows it and unmounts it. Most often it cannot be mounted
// because it holds something else than a FAT.
func (c *Config) inspect(name string) {
	if err := c.Mount(name); err != nil {
		c.Logger.Debug("stick", "part", name, "err", err)
		return
	}
	c.OnMount(c.MountDir)
	if err := unix.Unmount(c.MountDir, unix.MNT_DETACH); err != nil {
		c.Logger.Debug("stick", "part", name, "err", err)
	}
}

// usbPartitions are the names of what may hold files on sticks: their partitions, or the
// whole stick when it has none.
func usbPartitions(all []disk.Disk) (names []string) {
	for _, d := range all {
		if d.Kind != disk.USBStick && d.Kind != disk.USBDisk {
			continue
		}
		for _, p := range d.Parts {
			names = append(names, p.Name)
		}
		if len(d.Parts) == 0 && d.Size > 0 {
			names = append(names, d.Name)
		}
	}
	return names
}

// MountFAT returns a Mount for FAT file systems at dir. Its options are those of package guest:
// who mounts a stick that is mounted already gets its names as the first one asked for them.
func MountFAT(dir string) func(string) error {
	return func(name string) error {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		return unix.Mount("/dev/"+name, dir, "vfat", unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "utf8,umask=0077")
	}
}

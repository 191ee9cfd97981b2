package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// owner is a user with its group.
type owner struct{ uid, gid int }

// lookUpUser returns the user redhen, whom systemd-sysusers and useradd write to /etc/passwd.
func (c *Config) lookUpUser() (owner, error) {
	users, err := os.ReadFile(c.rootedPath("/etc/passwd"))
	if err != nil {
		return owner{}, err
	}
	for line := range strings.Lines(string(users)) {
		if fields := strings.Split(line, ":"); len(fields) > 3 && fields[0] == "redhen" {
			uid, uidErr := strconv.Atoi(fields[2])
			gid, gidErr := strconv.Atoi(fields[3])
			return owner{uid, gid}, errors.Join(uidErr, gidErr)
		}
	}
	return owner{}, errors.New("/etc/passwd has no user redhen")
}

// chownContents gives everything in dir to o, durably. It follows no link in dir, and needs no
// key for encrypted files.
func chownContents(dir string, o owner) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	defer syscall.Sync()
	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		return root.Lchown(name, o.uid, o.gid)
	})
}

// restrictToOwner closes dir to all other users. It then fails if dir contains a symbolic link, which a
// former owner may have left for root to write through. The box creates none there.
func restrictToOwner(dir string) error {
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type() == fs.ModeSymlink {
			const advice = "remove the symbolic link %s or replace it with a bind mount, because the box would follow it as root"
			return fmt.Errorf(advice, filepath.Join(dir, name))
		}
		return err
	})
}

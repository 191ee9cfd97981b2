package image

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/opencontainers/umoci/oci/layer"
)

// A container has the user and group IDs up to maxID. Files of other owners go to nobodyID.
const maxID, nobodyID = 65535, 65534

// Unpack replaces dir with the root file system of a stored image. It works in dir+".new", so dir is
// never incomplete unless the power fails; the caller syncs the file system. Owners are shifted by
// idOffset, or all files belong to the caller if it is not root. Devices, named pipes and extended
// attributes are left out.
func Unpack(ctx context.Context, store Store, digest, arch, dir string, idOffset uint32) error {
	r, err := readRecord(ctx, store, recordName(digest))
	if err != nil {
		return err
	} else if r[arch] == nil {
		return fmt.Errorf("image %s has no build for %s", digest, arch)
	}
	// The root is one level below the jail. Otherwise the image would supply the /etc/passwd and the
	// libraries with which package tar looks up owners.
	jail := filepath.Clean(dir) + ".new"
	defer os.RemoveAll(jail)
	if err := cmp.Or(os.RemoveAll(jail), os.MkdirAll(jail, 0o700), os.Mkdir(filepath.Join(jail, "rootfs"), 0o755)); err != nil {
		return err
	}
	for _, l := range r[arch].Layers {
		err := readLayer(ctx, store, &l, maxUnpackedBytes, func(content io.Reader) error {
			return unpackInJail(ctx, jail, content, int(idOffset))
		})
		if err != nil {
			return fmt.Errorf("unpack layer %s: %w", l.Digest, err)
		}
	}
	if err := adoptImplicitFolders(filepath.Join(jail, "rootfs"), int(idOffset)); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(filepath.Join(jail, "rootfs"), dir)
}

// unpackInJail applies one layer. The jailed thread cannot reach the store's files, so the content
// comes through a pipe.
func unpackInJail(ctx context.Context, jail string, content io.Reader, idOffset int) error {
	r, w := io.Pipe()
	result := make(chan error)
	go func() {
		err := runJailed(jail, func(jail string) error { return applyLayer(ctx, filepath.Join(jail, "rootfs"), r, idOffset) })
		r.CloseWithError(err)
		result <- err
	}()
	_, err := io.Copy(w, content)
	w.CloseWithError(err)
	return <-result
}

func applyLayer(ctx context.Context, root string, content io.Reader, idOffset int) error {
	extractor := layer.NewTarExtractor(&layer.UnpackOptions{
		OnDiskFormat: layer.DirRootfs{MapOptions: layer.MapOptions{Rootless: os.Geteuid() != 0}},
	})
	shift := func(id int) int {
		if os.Geteuid() != 0 {
			return 0 // umoci would record other owners in extended attributes
		} else if id < 0 || id > maxID {
			id = nobodyID
		}
		return id + idOffset
	}
	for entries := tar.NewReader(content); ; {
		h, err := entries.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, content) // the layer is verified at its end
			return err
		} else if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		} else if err := checkEntry(h); err != nil {
			return err
		}
		switch h.Typeflag {
		case tar.TypeGNUSparse:
			h.Typeflag = tar.TypeReg
		case tar.TypeReg, tar.TypeDir, tar.TypeLink, tar.TypeSymlink:
		default:
			continue
		}
		err = extractor.UnpackEntry(root, &tar.Header{
			Typeflag: h.Typeflag, Name: h.Name, Linkname: h.Linkname, Size: h.Size, Mode: h.Mode & 0o7777,
			Uid: shift(h.Uid), Gid: shift(h.Gid), ModTime: h.ModTime,
		}, entries)
		if err != nil {
			return fmt.Errorf("%.200q: %w", h.Name, err)
		}
	}
}

// adoptImplicitFolders gives the container's root user the folders for which no layer has an entry.
func adoptImplicitFolders(root string, idOffset int) error {
	if os.Geteuid() != 0 || idOffset == 0 {
		return nil
	}
	return filepath.WalkDir(root, func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 {
			return err
		}
		return cmp.Or(os.Chmod(name, 0o755), os.Lchown(name, idOffset, idOffset))
	})
}

package datadisk

import (
	"errors"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"redhen/provision/atomicfile"
)

// Once the data has moved to a disk, the SD card must not reveal the box's key or any user's files.
// Deleting a file only unlinks it, so the data is overwritten.

const (
	wipeDoneMarkerName = "wiped"  // created on the SD card when WipeFreeSpace has finished
	zeroFillDirName    = "wiping" // holds the files with which WipeFreeSpace fills the SD card
	zeroFillBlockSize  = 4 << 20
	zeroFillFileSize   = 256 << 20
)

// EraseStateDir removes the state directory from the SD card after its content has moved to a data
// disk. It first overwrites the small top-level files, which include the keys, with zeros.
// [WipeFreeSpace] later overwrites the blocks of all other files.
func EraseStateDir(state string) error {
	entries, err := os.ReadDir(state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if info, statErr := e.Info(); statErr == nil && info.Mode().IsRegular() && info.Size() <= zeroFillBlockSize {
			err = errors.Join(err, overwriteWithZeros(filepath.Join(state, e.Name()), info.Size()))
		}
	}
	if err != nil { // only log the error, because a box whose SD card is worn out must still start
		log.Printf("overwrite the old state: %v", err)
	}
	return os.RemoveAll(state)
}

// eraseFile overwrites a small file with zeros and removes it. A missing file is no error.
func eraseFile(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(overwriteWithZeros(path, info.Size()), atomicfile.Remove(path))
}

func overwriteWithZeros(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, size))
	return errors.Join(err, f.Sync(), f.Close())
}

// WipeFreeSpace overwrites all free blocks of the file system mounted at card with zeros. This is
// done only once and may take hours. After a restart, the wipe resumes where it stopped.
func WipeFreeSpace(card string) error {
	done, dir := filepath.Join(card, wipeDoneMarkerName), filepath.Join(card, zeroFillDirName)
	if _, err := os.Stat(done); err == nil {
		return nil
	}
	syscall.Sync() // ext4 reuses the blocks of deleted files only after a sync
	err := os.MkdirAll(dir, 0o700)
	for n := 0; err == nil; n++ {
		err = fillWithZeros(filepath.Join(dir, strconv.Itoa(n)))
	}
	if errors.Is(err, syscall.ENOSPC) {
		err = nil
	}
	if err = errors.Join(err, os.RemoveAll(dir)); err != nil {
		return err
	}
	return atomicfile.Replace(done, nil)
}

// fillWithZeros extends a file with zeros to zeroFillFileSize bytes.
func fillWithZeros(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	for zeros := make([]byte, zeroFillBlockSize); err == nil && size < zeroFillFileSize; size += zeroFillBlockSize {
		_, err = f.Write(zeros)
		err = errors.Join(err, f.Sync()) // also flushes a last, partial block, and limits dirty memory
	}
	return err
}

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

// Once the data has moved to a disk, the card must no longer give away the box's key or anybody's
// files. Removing them only unlinks them, so they are overwritten.

const (
	wipedFile = "wiped"  // on the card, once WipeFreeSpace has finished
	fillDir   = "wiping" // the files with which it fills the card
	fillBlock = 4 << 20
	fillFile  = 256 << 20
)

// RemoveState removes a state directory that was moved. It first overwrites the small files at its
// top, which include the keys. WipeFreeSpace takes care of the rest.
func RemoveState(state string) error {
	entries, err := os.ReadDir(state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if info, failed := e.Info(); failed == nil && info.Mode().IsRegular() && info.Size() <= fillBlock {
			err = errors.Join(err, overwrite(filepath.Join(state, e.Name()), info.Size()))
		}
	}
	if err != nil { // a box whose card is worn out must still start
		log.Printf("overwrite the old state: %v", err)
	}
	return os.RemoveAll(state)
}

func overwrite(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, size))
	return errors.Join(err, f.Sync(), f.Close())
}

// WipeFreeSpace overwrites all free blocks of the file system at card with zeros, once. That may
// take hours. After a restart it goes on where it was.
func WipeFreeSpace(card string) error {
	done, dir := filepath.Join(card, wipedFile), filepath.Join(card, fillDir)
	if _, err := os.Stat(done); err == nil {
		return nil
	}
	syscall.Sync() // ext4 hands out the blocks of removed files only after that
	err := os.MkdirAll(dir, 0o700)
	for n := 0; err == nil; n++ {
		err = fill(filepath.Join(dir, strconv.Itoa(n)))
	}
	if errors.Is(err, syscall.ENOSPC) {
		err = nil
	}
	if err = errors.Join(err, os.RemoveAll(dir)); err != nil {
		return err
	}
	return atomicfile.Replace(done, nil)
}

// fill extends a file with zeros to fillFile bytes.
func fill(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	for zeros := make([]byte, fillBlock); err == nil && size < fillFile; size += fillBlock {
		_, err = f.Write(zeros)
		err = errors.Join(err, f.Sync()) // also the last, partial block; and little memory waits for the card
	}
	return err
}

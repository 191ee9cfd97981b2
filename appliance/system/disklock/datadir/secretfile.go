package datadir

import (
	"os"
	"syscall"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

// ReplaceSecretFile is like [atomicfile.WriteWithBackup], but also tries to overwrite the previous
// content on the disk. It is for unencrypted files that hold passwords or keys.
func ReplaceSecretFile(path string, content []byte) error {
	backup, _ := os.OpenFile(path+statedir.SuffixNew, os.O_WRONLY, 0) // a missing file needs no overwriting
	defer backup.Close()
	previous, _ := os.OpenFile(path, os.O_WRONLY, 0)
	defer previous.Close()
	overwriteWithZeros(backup, 1) // WriteWithBackup begins by truncating the backup copy
	err := atomicfile.WriteWithBackup(path, content)
	if err == nil {
		overwriteWithZeros(previous, 0)
	}
	return err
}

// overwriteWithZeros overwrites a small file, unless f is nil or has more than maxLinks names.
func overwriteWithZeros(f *os.File, maxLinks int) {
	if info, err := f.Stat(); err == nil && int(info.Sys().(*syscall.Stat_t).Nlink) <= maxLinks {
		f.Write(make([]byte, min(info.Size(), syncInterval)))
		f.Sync()
	}
}

package sourcefs

import (
	"archive/zip"
	"io"
)

// ZipEntries returns the list of a zip, with the names in UTF-8 and with slashes. They are not
// cleaned. Errors are ErrCorruptZip, ErrTooManyZipEntries and those of r.
func ZipEntries(r io.ReaderAt, size int64) ([]*zip.File, error) {
	entries, err := readCentralDirectory(r, size)
	for i, name := range decodeEntryNames(entries) {
		entries[i].Name = name
	}
	return entries, err
}

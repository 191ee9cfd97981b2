package sourcefs

import (
	"archive/zip"
	"io"
)

// Entries returns the list of a zip, with the names in UTF-8 and with slashes. They are not
// cleaned. Errors are ErrBroken, ErrCrowded and those of r.
func Entries(r io.ReaderAt, size int64) ([]*zip.File, error) {
	entries, err := list(r, size)
	for i, name := range names(entries) {
		entries[i].Name = name
	}
	return entries, err
}

package selfupdate

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/diskfs/go-diskfs/backend/file"
	"github.com/diskfs/go-diskfs/filesystem/squashfs"
)

// ExePathInImage is the path of the redhen executable in an image's root file system. Boxes that
// are installed on an ordinary Linux system extract it from there, so they can use the same update
// files as boxes that boot from an SD card.
const ExePathInImage = "user/redhen"

// ExtractExecutable copies the redhen executable from the squashfs file root to the file to, and
// returns the release metadata that is appended to the executable. On success the file has been
// synced to disk and its checksum has been verified.
func ExtractExecutable(root, to string) (Stamp, error) {
	if err := copyFromSquashfs(root, to); err != nil {
		return Stamp{}, fmt.Errorf("unpack program: %w", err)
	}
	return ReadStamp(to)
}

func copyFromSquashfs(root, to string) error {
	f, err := os.Open(root)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	files, err := squashfs.Read(file.New(f, true), st.Size(), 0, 0)
	if err != nil {
		return err
	}
	program, err := files.Open(ExePathInImage)
	if err != nil {
		return err
	}
	defer program.Close()
	return writeAndSync(to, program, 0o755)
}

// writeAndSync writes content to a file and syncs the file to disk.
func writeAndSync(path string, content io.Reader, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

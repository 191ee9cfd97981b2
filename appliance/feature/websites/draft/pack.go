package draft

import (
	"archive/zip"
	"io"
	"io/fs"
)

// WriteZip writes a folder as a ZIP that [FromZip] can read. For hidden files it includes only the
// names, so that they can be reported as skipped. Symbolic links to files are followed.
func WriteZip(w io.Writer, folder fs.FS) error {
	z := zip.NewWriter(w)
	err := fs.WalkDir(folder, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if part, _ := hiddenPathPrefix(name); part != "" {
			if _, err = z.Create(name); err == nil && e.IsDir() {
				return fs.SkipDir
			}
			return err
		}
		if e.IsDir() {
			return nil
		}
		return addZipFile(z, folder, name)
	})
	if err != nil {
		return err
	}
	return z.Close()
}

func addZipFile(z *zip.Writer, folder fs.FS, name string) error {
	head := &zip.FileHeader{Name: name}
	info, err := fs.Stat(folder, name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // mark the entry as a symlink, so that the receiving box rejects it with a message for the user
		head.SetMode(fs.ModeSymlink)
		_, err := z.CreateHeader(head)
		return err
	}
	file, err := folder.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	head.Modified = timeOrNow(info.ModTime())
	body, err := z.CreateHeader(head)
	if err == nil {
		_, err = io.Copy(body, file)
	}
	return err
}

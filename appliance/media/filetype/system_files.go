package filetype

import "strings"

// IsSystemFile reports whether name belongs to a file or folder that an operating system or
// application created for its own use. Examples are folder view settings, trash folders, and lock
// files of open documents. Clients still need these files, but users do not look for them.
func IsSystemFile(name string) bool {
	name = strings.ToLower(name)
	switch name {
	case ".ds_store", ".appledouble", ".appledb", ".appledesktop", ".spotlight-v100", ".trashes", ".fseventsd", ".temporaryitems", ".documentrevisions-v100",
		".localized", ".apdisk", ".volumeicon.icns", "__macosx", "network trash folder", "temporary items", // macOS
		"thumbs.db", "ehthumbs.db", "ehthumbs_vista.db", "desktop.ini", "$recycle.bin", "recycler", "system volume information", // Windows
		".directory", "lost+found", "@eadir", ".nomedia", ".thumbnails", ".picasa.ini", "picasa.ini": // Linux, Android and others
		return true
	}
	for _, prefix := range []string{"._", "~$", ".trash-", ".~lock.", ".nfs0", ".fuse_hidden", ".smbdelete", "~wrl"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return strings.HasSuffix(name, ":zone.identifier")
}

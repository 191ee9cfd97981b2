package recent

import (
	"context"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

const (
	maxRecentFiles = 5
	filesPerScan   = 1000 // files that [space.FS.Find] yields per scan of all names
)

// Files holds the most recently changed files of a space.
type Files struct {
	// NewestFiles lists at most five files. It excludes photos, videos, calendar events, contacts and
	// hidden files.
	NewestFiles []space.Info
	// RootFolder is the root folder, with its properties.
	RootFolder space.Info
}

// NewFilesCache returns a Cache of the recent files of spaces. The times that now returns must have
// a monotonic clock reading.
func NewFilesCache(now func() time.Time) *Cache[Files] {
	return NewCache[Files](now, time.Minute, 20)
}

// LoadFiles finds the most recently changed files of a space. It scans the space's file names at
// most twice. If the thousand newest files do not contain enough documents, for example because
// they are photos, a second scan asks only for known document extensions.
func LoadFiles(ctx context.Context, fs *space.FS) (f Files, err error) {
	if f, err = LoadRootFolder(ctx, fs); err != nil {
		return f, err
	}
	f.NewestFiles, err = appendNewestFiles(ctx, fs, catalog.FileQuery{}, nil)
	return f, err
}

// LoadRootFolder is like [LoadFiles] without the newest files.
func LoadRootFolder(ctx context.Context, fs *space.FS) (Files, error) {
	root, err := fs.Stat(ctx, "/")
	return Files{RootFolder: root}, err
}

func appendNewestFiles(ctx context.Context, fs *space.FS, q catalog.FileQuery, list []space.Info) ([]space.Info, error) {
	seen := 0
	for info, err := range fs.Find(ctx, "/", q) {
		if err != nil {
			return nil, err
		}
		if isListable(info) && !slices.ContainsFunc(list, func(i space.Info) bool { return i.NodeID == info.NodeID }) {
			list = append(list, info)
		}
		if seen++; len(list) == maxRecentFiles || seen == filesPerScan {
			break
		}
	}
	if len(list) < maxRecentFiles && seen == filesPerScan && q.Extensions == nil {
		return appendNewestFiles(ctx, fs, catalog.FileQuery{Extensions: filetype.Extensions(isDocument)}, list)
	}
	return list, nil
}

func isDocument(media string) bool {
	return !strings.HasPrefix(media, "image/") && !strings.HasPrefix(media, "video/") && media != "text/calendar" && media != "text/vcard"
}

// isListable reports whether a file belongs in the list of recent files.
func isListable(i space.Info) bool {
	names := strings.Split(i.Path[1:], "/")
	if len(names) > 1 && (names[0] == space.CalendarsFolder || names[0] == space.ContactsFolder) {
		return false
	}
	if visibility.SectionOf(i.Props) != photometa.Visible {
		return false // a file of a hidden or archived photo, such as its sidecar
	}
	k, _ := filetype.FromName(i.Name)
	return (isDocument(k.MediaType) || k.MediaType == "image/svg+xml") &&
		!slices.ContainsFunc(names, func(name string) bool { return name[0] == '.' || filetype.IsSystemFile(name) })
}

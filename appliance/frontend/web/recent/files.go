package recent

import (
	"context"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

const (
	mostFiles  = 5
	oneReading = 1000 // files that space.FS.Find gives for one reading of all names
)

// Files is what was changed last in a space.
type Files struct {
	// Newest are five at most: no photos or films, no appointments or contacts, nothing hidden.
	Newest []space.Info
	// Top is the top folder, with its properties.
	Top space.Info
}

// NewFiles returns a Reader of them; now has a monotonic reading.
func NewFiles(now func() time.Time) *Reader[Files] {
	return New[Files](now, time.Minute, 20)
}

// LookAtFiles reads all names twice at most: behind a thousand photos it asks only for known endings.
func LookAtFiles(ctx context.Context, fs *space.FS) (f Files, err error) {
	if f.Top, err = fs.Stat(ctx, "/"); err != nil {
		return f, err
	}
	f.Newest, err = newest(ctx, fs, catalog.Query{}, nil)
	return f, err
}

func newest(ctx context.Context, fs *space.FS, q catalog.Query, list []space.Info) ([]space.Info, error) {
	seen := 0
	for info, err := range fs.Find(ctx, "/", q) {
		if err != nil {
			return nil, err
		}
		if told(info) && !slices.ContainsFunc(list, func(i space.Info) bool { return i.Node == info.Node }) {
			list = append(list, info)
		}
		if seen++; len(list) == mostFiles || seen == oneReading {
			break
		}
	}
	if len(list) < mostFiles && seen == oneReading && q.Endings == nil {
		return newest(ctx, fs, catalog.Query{Endings: filetype.Endings(isDocument)}, list)
	}
	return list, nil
}

func isDocument(media string) bool {
	return !strings.HasPrefix(media, "image/") && !strings.HasPrefix(media, "video/") && media != "text/calendar" && media != "text/vcard"
}

func told(i space.Info) bool {
	names := strings.Split(i.Path[1:], "/")
	if len(names) > 1 && (names[0] == string(organizer.Calendar) || names[0] == string(organizer.Book)) {
		return false
	}
	k, _ := filetype.OfName(i.Name)
	return (isDocument(k.Media) || k.Media == "image/svg+xml") &&
		!slices.ContainsFunc(names, func(name string) bool { return name[0] == '.' || filetype.Leftover(name) })
}

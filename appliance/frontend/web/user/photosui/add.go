package photosui

import (
	"context"
	"io"
	"net/url"
	"path"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/storage/manifest"
)

// top is the folder into which photos are added.
const top = "/Photos"

// inbox takes what is added.
func inbox(q *page.Request) *filesui.Inbox {
	now := q.Now
	return &filesui.Inbox{
		Folder: func(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) string {
			if !photometa.Is(name) {
				return top
			}
			if modified.IsZero() {
				modified = now()
			}
			return top + takenAt(ctx, fs, name, c, modified.In(now().Location())).Format("/2006/01")
		},
		Draw: func(name, id string) string {
			if !forBrowsers(name) {
				return ""
			}
			return "/photos/drawn/" + id
		},
		Tell: tell,
	}
}

// takenAt returns the clock on the wall where kept bytes were taken; modified, which is in the
// zone of the house, when neither they nor their name tell.
func takenAt(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) time.Time {
	kept := fs.Kept(ctx, c)
	defer kept.Close()
	var facts photometa.Facts
	if r, ok := kept.(io.ReaderAt); ok {
		facts = photometa.Of(name, r, c.Size)
	}
	switch {
	case facts.When.IsZero():
		return modified
	case facts.Universal:
		return facts.When.In(modified.Location())
	}
	return facts.When
}

// tell leads to the photos and says what came; a zip that came alone leads to what is in it.
func tell(q *page.Request, a filesui.Arrivals) error {
	var others, zips []space.Info
	for _, info := range a.Here {
		if strings.EqualFold(path.Ext(info.Name), ".zip") {
			zips = append(zips, info)
		} else if !photometa.Is(info.Name) {
			others = append(others, info)
		}
	}
	n := a.Note
	switch {
	case n.Text == "":
		n.Text = q.Say("photos.added.nothing")
	case len(zips) > 0 && len(zips) == len(a.Here) && !n.Bad:
		q.Redirect(bringing(zips[0]))
		return nil
	case a.New > 1 && len(others)+len(zips) == 0:
		n.Text = q.Say("photos.added", "n", a.New)
	}
	if len(others) > 0 {
		n.Lines = append(n.Lines, q.Say("photos.added.other", "n", len(others), "name", others[0].Name, "folder", top[1:]))
	}
	if len(zips) > 0 {
		n.Link, n.LinkText = bringing(zips[0]), q.Say("photos.added.zip", "name", zips[0].Name)
	}
	q.Tell("/photos", n)
	return nil
}

func bringing(zip space.Info) string { return "/photos/bring?from=" + url.QueryEscape(zip.Path) }

package filesui

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/safeimage"
	"redhen/provision/text/collation"
)

// place is a folder or file on its way to a page.
type place struct {
	*request
	space string
	path  string // clean
	fs    *space.FS
	album *album.Album // nil: they are the person's own, or a site's
	site  *SiteLink    // nil: the same, or an album's
	inbox *Inbox       // nil: what is uploaded goes to path
}

// place finds what a path under /files/, /get/ or /removed/ means.
func (q *request) place() (p place, err error) {
	p = place{request: q, space: q.R.PathValue("space")}
	if p.path, err = space.Clean("/" + q.R.PathValue("path")); err != nil {
		return p, err
	}
	if p.fs, err = q.cfg.Spaces.Space(q.R.Context(), q.Who.Account, p.space); err != nil {
		return p, err
	}
	if p.site = q.Pages.site(p.space); p.site == nil {
		p.album, err = q.Album(q.Request, p.space)
	}
	return p, err
}

// urlOf is the address of a path below /files, /get or /removed.
func (p place) urlOf(door, at string) string {
	u := url.URL{Path: path.Join(door, p.space, at)}
	return u.EscapedPath()
}

func (q *request) ownFiles() error {
	q.Redirect("/files/" + url.PathEscape(q.Who.Name))
	return nil
}

// line is one file or folder of a list.
type line struct {
	Name, Shown     string // as it is, and as people see it
	URL, Get, Where string
	Zip             string
	Kind            string // folder, picture, film, sound, text, other
	Small           string // the address of a small picture; empty: there is none
	Size            string
	When            string
	Dir             bool
	Fixed           bool   // it is not the person's to change
	Show            string // the page that shows it to somebody; empty in an album
	Site            string // the page that makes a site of it; empty but for one's own folders
	Keep            string // takes it from an album into one's own files; else empty

	// In a list: the folder that it is, and its page, if that is not the first.
	Folder string
	Page   int
	Picked bool
}

// crumb is one step of the way to a folder.
type crumb struct{ Name, URL string }

func (q *request) filesPage() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(q.R.Context(), p.path)
	if err != nil {
		return err
	}
	if !info.Dir {
		return p.showFile(info, q.NewForm())
	}
	return p.showFolder(q.NewForm())
}

// kept says where the files of a space are.
func (p place) kept(s status.Space) string {
	switch {
	case !s.Known:
		return p.Say("kept.unknown")
	case s.Ending:
		return p.Say("kept.ending")
	case s.Waiting > 0 && s.Crowded():
		return p.Say("kept.no-room", "n", s.Waiting)
	case s.Last != "":
		return p.Say("kept.last", "house", s.Last)
	case s.Waiting > 0:
		return p.Say("kept.waiting", "n", s.Waiting)
	case len(s.Houses) == 0:
		return p.Say("kept.none")
	case slices.ContainsFunc(s.Late, func(l status.Late) bool { return l.Away }):
		return p.Say("kept.houses", "n", len(s.Houses), "houses", p.Words.List(s.Houses)) + " " + p.Say("kept.offline")
	case len(s.Houses) < s.Possible:
		return p.Say("kept.growing", "n", len(s.Houses), "all", s.Possible, "houses", p.Words.List(s.Houses))
	}
	return p.Say("kept.houses", "n", len(s.Houses), "houses", p.Words.List(s.Houses))
}

func (p place) line(info space.Info, where bool) line {
	l := line{Name: info.Name, Shown: collation.Shown(info.Name), URL: p.urlOf("/files", info.Path), Get: p.urlOf("/get", info.Path), Zip: p.urlOf("/zip", info.Path), Kind: "folder",
		Dir: info.Dir, When: p.When(info.ModTime), Fixed: !p.fs.MayChange(info.Author)}
	if picked := "?space=" + url.QueryEscape(p.space) + "&pick=" + url.QueryEscape(info.Path); p.album != nil {
		l.Keep = "/albums/keep" + picked
	} else if p.cfg.Albums != nil && p.own() {
		l.Show = "/albums/show" + picked
	}
	if info.Dir && p.cfg.Sites != nil && p.own() {
		l.Site = "/sites/new?folder=" + url.QueryEscape(info.Path)
	}
	if !info.Dir {
		k, known := filetype.OfName(info.Name)
		l.Size, l.Kind = p.Words.Bytes(info.Size), string(k.Class)
		if thumbnail.Can(info.Name, info.Size) || !known && info.Size > 0 && info.Size <= safeimage.MaxBytes { // what a file without an ending is, only its bytes tell
			l.Small = p.urlOf("/small", info.Path) + "?version=" + url.QueryEscape(info.Version.String())
		}
	}
	if info.ModTime.IsZero() {
		l.When = ""
	}
	if where {
		dir, _ := space.Split(info.Path)
		if l.Where = collation.Shown(dir); dir == "/" {
			l.Where = p.top()
		}
	}
	return l
}

func (p place) crumbs() []crumb {
	list := []crumb{{p.top(), p.urlOf("/files", "/")}}
	at := "/"
	for _, name := range strings.Split(strings.Trim(p.path, "/"), "/") {
		if name != "" {
			at = space.Join(at, name)
			list = append(list, crumb{collation.Shown(name), p.urlOf("/files", at)})
		}
	}
	return list
}

// fileBody is one file.
type fileBody struct {
	line
	Crumbs   []crumb
	Text     string // its beginning, of a text
	Cut      bool   // Text is not all
	Type     string // media type, if a browser may show it
	Versions []versionLine
	Folders  []string // where it can go
	In       string   // the folder it is in
	Author   string
	Whole    string // the page that has it on the whole screen, if it is a photo or a film
	Where    whereBody
}

type versionLine struct {
	ID, When, Size, Author, Get string
	Now                         bool
}

func (p place) showFile(info space.Info, f *page.Form) error {
	dir, _ := space.Split(p.path)
	body := fileBody{line: p.line(info, false), Crumbs: p.crumbs(), In: dir, Where: p.where()}
	body.Crumbs[len(body.Crumbs)-2].URL += "?at=" + url.QueryEscape(info.Name) // back to where it is in the list
	sight := p.sight()
	if body.Kind = string(sight.Kind.Class); sight.Kind.Shown() {
		body.Type, body.Text, body.Cut = sight.Kind.Media, sight.Text, sight.More
	}
	if photometa.Is(info.Name) {
		body.Whole = p.urlOf("/photo", info.Path)
	}
	people := p.people()
	body.Author = people[info.Author]
	versions, err := p.fs.Versions(p.R.Context(), p.path)
	if err != nil {
		return err
	}
	for _, v := range versions {
		id := v.Version.String()
		body.Versions = append(body.Versions, versionLine{ID: id, When: p.When(v.ModTime), Size: p.Words.Bytes(v.Size),
			Author: people[v.Author], Now: v.Version == info.Version, Get: body.Get + "?version=" + url.QueryEscape(id)})
	}
	if body.Folders, err = p.folders(); err != nil {
		return err
	}
	return p.Show("file", page.Page{Title: collation.Shown(info.Name), Tab: "files", Form: f, Body: body})
}

// sight is what the newest version tells, or its name when that cannot be read now.
func (p place) sight() (s space.Sight) {
	_, name := space.Split(p.path)
	s.Kind, _ = filetype.OfName(name)
	if file, err := p.fs.Open(p.R.Context(), p.path); err == nil {
		defer file.Close()
		if seen, err := file.Look(); err == nil {
			return seen
		}
	}
	return s
}

// folders lists where a file can be moved to: at most maxMoveTo folders, the upper ones first.
func (p place) folders() (list []string, err error) {
	list = []string{"/"}
	for i := 0; i < len(list) && len(list) < maxMoveTo; i++ {
		in := p
		in.path = list[i]
		infos, err := p.lists.roughly(in)
		if errors.Is(err, space.ErrNotFound) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		for _, info := range infos {
			if info.Dir && len(list) < maxMoveTo {
				list = append(list, info.Path)
			}
		}
	}
	collation.Sort(list, func(path string) string { return path })
	return list, nil
}

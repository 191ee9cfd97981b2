package guestui

import (
	"cmp"
	"io"
	"net/http"
	"path"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/appliance/media/filetype"
)

// zipAll sends a folder, or all that the visitor sees of an album.
func (v *visit) zipAll() error {
	if !v.at.Look {
		own, err := v.at.Own(v.R.Context())
		if err != nil {
			return err
		}
		return v.zip(v.at.Album, func(z *zipping) { z.files(own) })
	}
	dir, err := v.path()
	if err != nil {
		return err
	}
	name := v.at.Thing.Name
	if dir != v.at.Thing.Path {
		name = path.Base(dir)
	}
	return v.zip(name, func(z *zipping) { z.folder(dir, z.out.Top()) })
}

// zipChosen sends photos that were ticked, each named by the address of its page.
func (v *visit) zipChosen() error {
	if _, err := v.Form(); err != nil {
		return err
	}
	var paths []string
	for _, pick := range v.R.Form["pick"][:min(len(v.R.Form["pick"]), onPage)] {
		at, err := v.at.Path(v.R.Context(), path.Base(pick))
		if err != nil {
			return err
		}
		paths = append(paths, at)
	}
	return v.zip(v.at.Thing.Name, func(z *zipping) { z.files(paths) })
}

// zip sends NAME.zip as it is read. What is left out is named in a text at the end.
func (v *visit) zip(name string, fill func(*zipping)) error {
	return v.share.zips.Do(v.R.Context(), func() error {
		v.W.Header().Set("Content-Type", "application/zip")
		v.W.Header().Set("Content-Disposition", disposition("attachment", album.FolderOf(name)+".zip"))
		if v.R.Method == http.MethodHead {
			return nil
		}
		z := &zipping{visit: v, out: zipstream.New(v.W)}
		fill(z)
		if len(z.missing) > 0 && z.broken == nil {
			var w io.Writer
			if w, z.broken = z.out.Top().File(v.Say("zip.missing.file"), v.Now(), true); z.broken == nil {
				_, z.broken = io.WriteString(w, "\ufeff"+v.Say("visit.zip.missing")+"\r\n\r\n"+strings.Join(z.missing, "\r\n")+"\r\n")
			}
		}
		if z.broken != nil || v.R.Context().Err() != nil || z.out.Close() != nil {
			panic(http.ErrAbortHandler) // a cut line says more than a zip without its end
		}
		return nil
	})
}

// zipping is a zip on its way.
type zipping struct {
	*visit
	out     *zipstream.Writer
	missing []string
	broken  error // the line
}

func (z *zipping) over() bool { return z.broken != nil || z.R.Context().Err() != nil }

func (z *zipping) miss(at string, err error) {
	why := z.explain(err)
	z.missing = append(z.missing, z.Say("zip.missing", "name", shownName(at), "why", why.What+" "+why.Do))
}

// folder packs what is in one. An album has no folders here: they have the names of guests.
func (z *zipping) folder(dir string, into *zipstream.Folder) {
	list, err := z.at.List(z.R.Context(), dir)
	if err != nil {
		z.miss(dir, err)
	}
	for _, info := range list {
		inner := into
		if info.Dir && !z.over() && !z.at.TakesGuests() && into.Holds(info.Name) {
			inner, z.broken = into.Folder(info.Name, cmp.Or(info.ModTime, info.Created).In(z.Now().Location()))
		}
		switch {
		case z.over():
			return
		case info.Dir:
			z.folder(info.Path, inner)
		default:
			z.file(info.Path, into)
		}
	}
}

func (z *zipping) files(paths []string) {
	for _, at := range paths {
		if !z.over() {
			z.file(at, z.out.Top())
		}
	}
}

func (z *zipping) file(at string, into *zipstream.Folder) {
	out, err := z.visit.out(at)
	if err != nil {
		z.miss(at, err)
		return
	}
	defer out.Close()
	var w io.Writer
	w, z.broken = into.File(out.Kind.Called(out.Info.Name), cmp.Or(out.Info.ModTime, out.Info.Created).In(z.Now().Location()), out.Kind.Class == filetype.Text)
	for b := make([]byte, 64<<10); z.broken == nil && err == nil; {
		var n int
		n, err = out.Read(b)
		_, z.broken = w.Write(b[:n])
	}
	if z.broken == nil && err != io.EOF { // not one that wraps it: a line that ended
		z.miss(at, space.ErrOwed)
		z.broken = z.out.Drop()
	}
}

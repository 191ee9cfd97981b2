package filesui

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/url"
	"path"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

// changeFiles does what a form on the pages of files asks for.
func (q *request) changeFiles() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	if do := q.R.URL.Query().Get("do"); do == "upload" {
		return p.upload()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	switch q.R.URL.Query().Get("do") {
	case "uploaded":
		return p.uploaded()
	case "replace":
		return p.replace(f)
	case "several":
		return p.several(f)
	case "mkdir":
		return p.mkdir(f)
	case "rename":
		return p.rename(f)
	case "move":
		return p.move(f)
	case "remove":
		return p.remove()
	case "undo":
		return p.undo(f)
	case "restore":
		return p.restore(f)
	}
	return space.ErrNotFound
}

// backTo leads to the folder that something is in, where the list was, and says what happened.
func (p place) backTo(dir string, n page.Note) error {
	return p.backToPage(dir, "page", p.R.URL.Query().Get("page"), n)
}

// backToName leads to where a name is in the list of a folder.
func (p place) backToName(dir, name string, n page.Note) error {
	return p.backToPage(dir, "at", name, n)
}

func (p place) backToPage(dir, by, value string, n page.Note) error {
	p.lists.forget()
	to := p.urlOf("/files", dir)
	if value != "" {
		to += "?" + by + "=" + url.QueryEscape(value)
	}
	p.Tell(to, n)
	return nil
}

// keptWords says in how many houses a write is.
func (p place) keptWords(kept int) string {
	r, _ := p.cfg.Status.Report(p.R.Context()) // an empty one has no spaces
	switch s, ok := r.Space(p.space); {
	case s.Ending:
		return p.Say("kept.for-now")
	case r.IsOut(), ok && kept <= 1 && s.Possible <= 1:
		return p.Say("kept.here") // on its way to nobody
	}
	return p.Say("kept", "n", max(kept, 1))
}

// result is a note about a write, with what else is to be known of it.
func (p place) result(key string, a space.Answer, pairs ...any) page.Note {
	n := page.Note{Text: p.Say(key, append(pairs, "name", a.Info.Name)...), Lines: []string{p.keptWords(a.Kept)}}
	if a.Beside {
		n.Lines = append(n.Lines, p.Say("beside", "name", a.Info.Name))
	}
	return n
}

func (p place) mkdir(f *page.Form) error {
	name := f.Get("folder")
	if !f.Needs("folder") {
		return p.showFolder(f)
	}
	if err := space.CheckName(name); err != nil {
		f.Errors["folder"] = p.sentence(err)
		return p.showFolder(f)
	}
	a, err := p.fs.Mkdir(p.R.Context(), space.Join(p.path, name), space.WriteOptions{})
	if err != nil {
		f.Errors["folder"] = p.sentence(err)
		return p.showFolder(f)
	}
	return p.backToName(p.path, a.Info.Name, p.result("did.mkdir", a))
}

// sentence says what happened and what to do.
func (p place) sentence(err error) string {
	t := space.ExplainIn(p.Words, err)
	return t.What + " " + t.Do
}

func (p place) rename(f *page.Form) error {
	dir, old := space.Split(p.path)
	name := f.Get("name")
	if !f.Needs("name") {
		return p.again(f)
	}
	if f.Get("exact") == "" {
		name = p.withEnding(dir, old, name)
	}
	if err := space.CheckName(name); err != nil {
		f.Errors["name"] = p.sentence(err)
		return p.again(f)
	}
	if name == old {
		return p.backTo(dir, page.Note{Text: p.Say("did.nothing")})
	}
	a, err := p.fs.Move(p.R.Context(), p.path, space.Join(dir, name), space.MoveOptions{})
	if overtaken(err) {
		return p.meanwhile()
	}
	if err != nil {
		f.Errors["name"] = p.sentence(err)
		return p.again(f)
	}
	n := p.result("did.rename", a, "old", old)
	n.UndoBy(p.urlOf("/files", space.Join(dir, a.Info.Name))+"?do=rename", p.Say("undo"), "name", old, "exact", "yes")
	return p.backToName(dir, a.Info.Name, n)
}

// withEnding returns a file's new name with the ending that it had, if whoever typed it did
// not think of endings. A name that is taken is answered as it was typed.
func (p place) withEnding(dir, old, typed string) string {
	name := filetype.KeepEnding(old, typed)
	if name == typed {
		return typed
	}
	if info, err := p.fs.Stat(p.R.Context(), p.path); err != nil || info.Dir {
		return typed
	}
	if _, err := p.fs.Stat(p.R.Context(), space.Join(dir, typed)); err == nil || space.CheckName(name) != nil {
		return typed
	}
	return name
}

func (p place) move(f *page.Form) error {
	dir, name := space.Split(p.path)
	to, err := space.Clean(f.Get("to"))
	if err != nil {
		return err
	}
	if to == dir {
		return p.backTo(dir, page.Note{Text: p.Say("did.nothing")})
	}
	a, err := p.fs.Move(p.R.Context(), p.path, space.Join(to, name), space.MoveOptions{})
	if overtaken(err) {
		return p.meanwhile()
	}
	if err != nil {
		f.Errors["to"] = p.sentence(err)
		return p.again(f)
	}
	n := p.result("did.move", a, "to", folderName(to, p.top()))
	n.UndoBy(p.urlOf("/files", space.Join(to, a.Info.Name))+"?do=move", p.Say("undo"), "to", dir)
	return p.backTo(dir, n)
}

// overtaken reports whether somebody else has moved or removed it since the page was
// shown, in this house or, in the same moment, in another.
func overtaken(err error) bool {
	return errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrPrecondition)
}

// meanwhile leads to the folder: there it is under its other name.
func (p place) meanwhile() error {
	dir, name := space.Split(p.path)
	return p.backTo(dir, page.Note{Bad: true, Text: p.Say("did.meanwhile", "name", name), Lines: []string{p.Say("did.meanwhile.do")}})
}

func folderName(dir, root string) string {
	if dir == "/" {
		return root
	}
	return path.Base(dir)
}

// again shows the page of the file or folder, with what is wrong.
func (p place) again(f *page.Form) error {
	info, err := p.fs.Stat(p.R.Context(), p.path)
	if err != nil {
		return err
	}
	if info.Dir {
		return p.showFolder(f)
	}
	return p.showFile(info, f)
}

func (p place) remove() error {
	dir, name := space.Split(p.path)
	info, err := p.fs.Stat(p.R.Context(), p.path)
	if overtaken(err) {
		return p.meanwhile()
	}
	if err != nil {
		return err
	}
	a, err := p.fs.Remove(p.R.Context(), p.path, space.WriteOptions{})
	if err != nil {
		return err
	}
	a.Info.Name = name
	n := p.result("did.remove", a)
	n.Lines = nil // in how many houses it is gone says little
	n.UndoBy(p.urlOf("/files", dir)+"?do=undo", p.Say("undo"), "node", info.Node.String())
	return p.backTo(dir, n)
}

// undo brings back what was removed: one thing, or several.
func (p place) undo(f *page.Form) error {
	ids := strings.Fields(f.Get("node"))
	if len(ids) > maxPicked {
		return space.ErrTooMany
	}
	answers, errs := space.Each(ids, func(id string) (space.Answer, error) {
		node, err := nodeOf(id)
		if err != nil {
			return space.Answer{}, err
		}
		return p.fs.Undo(p.R.Context(), node, space.WriteOptions{})
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	switch len(ids) {
	case 0:
		return space.ErrNotFound
	case 1:
		dir, _ := space.Split(answers[0].Info.Path)
		return p.backTo(dir, p.result("did.undo", answers[0]))
	}
	return p.backTo(p.path, page.Note{Text: p.Say("several.undone", "n", len(ids))})
}

func nodeOf(s string) (node catalog.NodeID, err error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(node) {
		return node, space.ErrNotFound
	}
	copy(node[:], b)
	return node, nil
}

// restore makes an old version the newest again.
func (p place) restore(f *page.Form) error {
	id, err := catalog.ParseWriteID(f.Get("version"))
	if err != nil {
		return space.ErrNotFound
	}
	a, err := p.fs.Restore(p.R.Context(), p.path, id, space.WriteOptions{})
	if err != nil {
		return err
	}
	a.Info.Name = path.Base(p.path)
	p.Tell(p.urlOf("/files", p.path), p.result("did.restore", a))
	return nil
}

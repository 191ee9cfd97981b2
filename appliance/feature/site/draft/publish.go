package draft

import (
	"cmp"
	"context"
	"errors"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
)

// tries is how often a maker's step is taken anew because another's came first.
const tries = 8

// Publish puts the draft in the place of what visitors get. Without a draft the result is Same: the form came twice.
func (d Draft) Publish(ctx context.Context) (r Result, err error) {
	ctx = site.Publishing(ctx)
	next, err := d.read(ctx, site.Next)
	if err != nil {
		return r, err
	}
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return r, err
	}
	if !next.there() {
		r.Same = true
		public.tell(&r)
		return r, nil
	}
	b, err := d.baseOf(ctx, next, public)
	if err != nil {
		return r, err
	}
	err = d.show(ctx, step{folder: next, base: b}, &r)
	if r.Same && err == nil {
		d.clear(ctx, next.top.Node, site.Public)
	}
	return r, err
}

// Undo puts back what was published before, which can be undone in turn. The mark is that of the State
// that the maker saw: a form that comes twice undoes once, and none undoes what its sender has not seen.
// An empty one means whatever is published.
func (d Draft) Undo(ctx context.Context, mark string) (r Result, err error) {
	ctx = site.Publishing(ctx)
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return r, err
	}
	last := stampOf(public.top)
	switch public.tell(&r); {
	case mark != "" && mark == last.Of:
		r.Same = true
		return r, nil
	case mark != "" && mark != markOf(public.top):
		return r, refuse(space.ErrPrecondition, "site-changed")
	}
	before, err := d.bringBack(ctx, last.Before)
	if err != nil {
		return r, err
	}
	err = d.show(ctx, step{folder: before, undo: true}, &r)
	return r, err
}

// TakeBack is Undo, and what was published becomes the draft again, unless there is one: its maker goes on with it.
func (d Draft) TakeBack(ctx context.Context, mark string) (Result, error) {
	r, err := d.Undo(ctx, mark)
	if err != nil {
		return r, err
	}
	r.Drafted, _ = d.redraft(site.Publishing(ctx)) // else another Undo has it
	return r, nil
}

// redraft reports whether what the last Undo took away is the draft. What that had brought back itself is nobody's work.
func (d Draft) redraft(ctx context.Context) (bool, error) {
	public, err := d.read(ctx, site.Public)
	last := stampOf(public.top)
	if err != nil || !last.Undo {
		return false, err
	}
	if next, err := d.fs.Stat(ctx, site.Next); !errors.Is(err, space.ErrNotFound) {
		return err == nil && next.Node.String() == last.Before, err
	}
	undone, err := d.bringBack(ctx, last.Before)
	if err != nil {
		return false, err
	}
	defer d.clear(ctx, undone.top.Node, site.Public, site.Next)
	if stampOf(undone.top).Undo {
		return false, nil
	}
	if err := d.note(ctx, undone, public, false); err != nil {
		return false, err
	}
	a, err := d.fs.Move(ctx, undone.path, site.Next, space.MoveOptions{})
	if err != nil || a.Beside {
		return false, err
	}
	return true, d.setProps(ctx, site.Next, map[string][]byte{site.ReplacedProp: nil})
}

// bringBack takes a folder out of the removed, to where nobody sees it.
func (d Draft) bringBack(ctx context.Context, before string) (tree, error) {
	node, _ := nodeOf(before)
	at, err := d.fs.Locate(ctx, node[:])
	if err != nil || at.Path == "/" {
		if kept, err := d.kept(ctx, before); err != nil || !kept {
			return tree{}, cmp.Or(err, refuse(space.ErrPrecondition, "site-no-undo"))
		}
		if _, err = d.fs.UndoTo(ctx, node, workPath(), space.WriteOptions{}); err == nil {
			at, err = d.fs.Locate(ctx, node[:])
		}
	}
	if err != nil {
		return tree{}, err
	}
	return d.read(ctx, at.Path)
}

// step is a whole folder on its way to be site.Public.
type step struct {
	folder tree
	base   base // nil: it replaces whatever is there
	undo   bool
}

// show takes a step, again if another maker's came first.
func (d Draft) show(ctx context.Context, s step, r *Result) error {
	node := s.folder.top.Node
	for range tries {
		at, err := d.fs.Locate(ctx, node[:])
		if errors.Is(err, space.ErrNotFound) {
			break
		} else if err != nil {
			return err
		}
		if s.folder, err = d.read(ctx, at.Path); err != nil {
			return err
		}
		if s.folder.top.Node != node {
			continue
		}
		if s.folder.tell(r); at.Path == site.Public { // by the same form, or another maker
			return nil
		}
		done, err := d.try(ctx, s, r)
		if done || err != nil && !errors.Is(err, space.ErrNotFound) && !errors.Is(err, space.ErrPrecondition) && !errors.Is(err, space.ErrNoParent) {
			return err
		}
	}
	return refuse(space.ErrPrecondition, "site-changed")
}

// try takes a step once. It is not done when the folder lands beside another that came first.
func (d Draft) try(ctx context.Context, s step, r *Result) (done bool, err error) {
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return false, err
	}
	if s.base != nil {
		if s.folder, err = d.catchUp(ctx, s, public, r); err != nil {
			return false, err
		}
	}
	if !s.undo {
		if r.Same, err = d.equal(ctx, s.folder, public, s.base); r.Same || err != nil {
			return r.Same, err
		}
	}
	if err := d.announce(ctx, s.folder.path, public, s.undo); err != nil {
		return false, err
	}
	seen, err := d.read(ctx, site.Public)
	if err != nil || seen.top.Node != public.top.Node {
		return false, err
	}
	if s.base != nil {
		if s.folder, err = d.catchUp(ctx, s, seen, r); err != nil {
			return false, err
		}
	}
	a, err := d.move(ctx, s.folder, site.Public)
	if err != nil || a.Beside {
		return false, err
	}
	if r.Kept = a.Kept; s.base != nil && seen.there() {
		err = d.carryLate(ctx, s.base, seen, r)
	}
	return true, err
}

// catchUp carries into a draft what was changed in site.Public, and returns it as it is then.
func (d Draft) catchUp(ctx context.Context, s step, public tree, r *Result) (tree, error) {
	before := len(r.Carried)
	err := d.carry(ctx, s.base, public, s.folder, r)
	if err == nil && len(r.Carried) > before {
		s.folder, err = d.read(ctx, s.folder.path)
	}
	if s.folder.tell(r); err != nil {
		return s.folder, err
	}
	return s.folder, site.Fits(r.Files, r.Bytes)
}

// carryLate sees to a file that came into the replaced folder in its very last moment.
func (d Draft) carryLate(ctx context.Context, b base, seen tree, r *Result) error {
	gone, err := d.gone(ctx, seen.top.Node)
	if err != nil || gone.Digest == seen.top.Digest {
		return ignore(err, space.ErrNotFound)
	}
	old, err := d.bringBack(ctx, seen.top.Node.String())
	if err != nil {
		return err
	}
	defer d.clear(ctx, old.top.Node, site.Public)
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return err
	}
	_, err = d.catchUp(ctx, step{folder: public, base: b}, old, r)
	return err
}

// move gives a folder the place of another, if it is still the one that was read: a folder
// that is removed while it is laid is made again, with only the later files.
func (d Draft) move(ctx context.Context, folder tree, to string) (space.Answer, error) {
	now, err := d.fs.Stat(ctx, folder.path)
	if err == nil && now.Node != folder.top.Node {
		err = space.ErrPrecondition
	}
	if err != nil {
		return space.Answer{}, err
	}
	return d.fs.Move(ctx, folder.path, to, space.MoveOptions{Overwrite: true})
}

// place moves a folder over whatever has a name.
func (d Draft) place(ctx context.Context, from, to string) (a space.Answer, err error) {
	for range tries {
		if a, err = d.fs.Move(ctx, from, to, space.MoveOptions{Overwrite: true}); err != nil || !a.Beside {
			return a, err
		}
		from = a.Info.Path
	}
	return a, refuse(space.ErrPrecondition, "site-changed")
}

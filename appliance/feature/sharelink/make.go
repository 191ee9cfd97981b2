package sharelink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// decideFor is how long a person waits for the other houses.
const decideFor = 10 * time.Second

// Terms are what a link allows.
type Terms struct {
	// Look: visitors see what is there. Send: they may add photos to an album, and see those. One is needed.
	Look, Send bool
	// Places: photos and films go out as they are.
	Places bool
	// For is how long it holds from now on: zero is Life, or for one that is changed as before.
	For time.Duration
	// Password is empty for none, or for one that is changed as before.
	Password string
}

// Forever is the For of a link without an end.
const Forever time.Duration = -1

// Wish describes a new link.
type Wish struct {
	Terms
	// Space is the name of one, and Path what in it is shown: "/" is all, which only albums and shared folders allow.
	Space, Path string
	// Once tells this wish from the person's others: made twice, it is one link. It must not be guessed.
	Once string
}

// Ready returns why no link can be made or changed just now: space.ErrOldBox, ErrApart.
func (l *Links) Ready() error {
	err := l.cfg.Node.Directory(func(v circlestate.View) error {
		if v.Level() < Level {
			return space.ErrOldBox
		}
		return nil
	})
	if err == nil && l.cfg.Node.Apart() {
		return ErrApart
	}
	return err
}

// Draft returns a link to something that a person cares for, without terms and without making it.
// Who may not gets space.ErrNotFound or space.ErrReadOnly.
func (l *Links) Draft(ctx context.Context, who ident.AccountID, name, path string) (k Link, thing space.Info, err error) {
	err = l.cfg.Node.Directory(func(v circlestate.View) error {
		switch sp, ok := v.SpaceByName(name); {
		case !ok || sp.May(who) == circlestate.Nothing || sp.Site != nil:
			return space.ErrNotFound
		case sp.May(who) < circlestate.Care:
			return space.ErrReadOnly
		default:
			k = l.linkOf(v, circlestate.Link{Space: sp.ID, By: who})
			return nil
		}
	})
	if err != nil {
		return k, thing, err
	}
	fs, err := l.cfg.Spaces.Shown(k.Space)
	if err == nil {
		thing, err = fs.Stat(ctx, path)
	}
	switch {
	case err != nil:
	case thing.Path != "/":
		k.Node = thing.Node
	case k.Album == "":
		err = space.ErrReadOnly
	default:
		thing.Name = k.Album
	}
	return k, thing, err
}

// TakesGuests reports whether it leads to a whole album: only there can photos be sent.
func (k Link) TakesGuests() bool { return k.Whole() && !k.Listed }

// Make makes a link.
func (l *Links) Make(ctx context.Context, who ident.AccountID, w Wish) (Link, error) {
	k, _, err := l.Draft(ctx, who, w.Space, w.Path)
	if err == nil {
		err = l.Ready()
	}
	if err != nil {
		return Link{}, err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	if w.For == 0 {
		w.For = Life
	}
	if err := l.set(ctx, &k, w.Terms); err != nil {
		return Link{}, err
	}
	k.Salt = saltOf(k, w.Once)
	secret, err := l.secret(ctx)
	if err != nil {
		return Link{}, fmt.Errorf("%w: %w", ErrApart, err)
	}
	k.Hash = keyOf(secret, k.Salt).hash()
	if err := l.decide(ctx, circlestate.Command{PutLink: &circlestate.PutLink{Link: k.Link}}); err != nil && !errors.Is(err, space.ErrExists) {
		return Link{}, err
	}
	_ = heardEverywhere(ctx) // so that no house takes it for unknown; it is made all the same
	return l.Get(who, k.Hash)
}

// Change gives a link other terms; its address stays. With noPassword it has none afterwards.
func (l *Links) Change(ctx context.Context, who ident.AccountID, hash Hash, t Terms, noPassword bool) error {
	k, err := l.Get(who, hash)
	if err != nil {
		return err
	}
	if noPassword {
		k.Password, t.Password = nil, ""
	}
	if err := l.set(ctx, &k, t); err != nil {
		return err
	}
	if err := l.decide(ctx, circlestate.Command{PutLink: &circlestate.PutLink{Link: k.Link, If: k.Version}}); err != nil {
		return err
	}
	return heardEverywhere(ctx)
}

func (l *Links) set(ctx context.Context, k *Link, t Terms) (err error) {
	if k.Look, k.Send, k.Places = t.Look, t.Send && k.TakesGuests(), t.Places; !k.Look && !k.Send {
		return ErrNothing
	}
	switch now, known := l.now(k.Created); {
	case t.For == Forever:
		k.Until = 0
	case t.For > 0 && !known:
		return ErrNoTime
	case t.For > 0:
		k.Until = now.Add(t.For).UnixMilli()
	}
	if t.Password != "" {
		k.Password, err = l.cfg.Hasher.Password(ctx, t.Password)
	}
	return err
}

// decide has the circle decide a command.
func (l *Links) decide(ctx context.Context, c circlestate.Command) error {
	if err := l.Ready(); err != nil {
		return err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	asked := time.Now()
	out, err := l.cfg.Node.Command(ctx, c)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrApart, err)
	}
	l.company.answered(asked)
	switch out.Code {
	case circlestate.Done:
		return nil
	case circlestate.Missing:
		return space.ErrNotFound
	case circlestate.NotYours:
		return space.ErrReadOnly
	case circlestate.Exists:
		return space.ErrExists
	case circlestate.Changed:
		return space.ErrPrecondition
	case circlestate.Full:
		return space.ErrTooMany
	}
	return fmt.Errorf("decide on a link: %s", out.Code)
}

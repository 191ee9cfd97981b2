// Package langpref knows in which language each person wants to be spoken to. Whoever chose one
// has it at every house and on every phone: the choice lies with their files, as a property
// of the top folder, which boxes of all releases keep and no program for files is shown.
package langpref

import (
	"context"
	"net/http"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

const (
	property = "redhen:language"
	fresh    = time.Minute            // a choice that was made elsewhere may be so late
	patience = 300 * time.Millisecond // a page does not wait longer for a house far away
	most     = 1000                   // people who are remembered
)

// Spaces finds the files of people; the doors have the same.
type Spaces interface {
	Names(ctx context.Context, account ident.AccountID) ([]string, error)
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Tongues are the choices. They may be used from many goroutines.
type Tongues struct {
	spaces Spaces
	now    func() time.Time

	mu    sync.Mutex // guards known
	known map[ident.AccountID]choice
}

type choice struct {
	lang string // empty: none was made
	read time.Time
}

// New returns the choices of the people who own spaces; now is the clock.
func New(spaces Spaces, now func() time.Time) *Tongues {
	return &Tongues{spaces: spaces, now: now, known: map[ident.AccountID]choice{}}
}

// Of returns the language that a person chose, nil when they chose none, or nobody can say
// so quickly. It looks once a minute.
func (t *Tongues) Of(ctx context.Context, who ident.AccountID) *i18n.Words {
	if who == "" {
		return nil
	}
	t.mu.Lock()
	c, ok := t.known[who]
	t.mu.Unlock()
	if !ok || t.now().Sub(c.read) >= fresh {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if lang, err := t.read(ctx, who); err == nil {
			c.lang = lang
		}
		t.note(who, c.lang)
	}
	return i18n.Named(c.lang)
}

// For returns the language in which a person is answered: the one that they chose, else the
// one that their browser or program likes best. A nil t knows of no choices.
func (t *Tongues) For(r *http.Request, who ident.AccountID) *i18n.Words {
	if t != nil {
		if chosen := t.Of(r.Context(), who); chosen != nil {
			return chosen
		}
	}
	return i18n.For(r)
}

func (t *Tongues) note(who ident.AccountID, lang string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) >= most {
		clear(t.known)
	}
	t.known[who] = choice{lang, t.now()}
}

func (t *Tongues) read(ctx context.Context, who ident.AccountID) (string, error) {
	_, top, err := t.top(ctx, who)
	return string(top.Props[property]), err
}

// top returns a person's first space, which is their own, and its top folder.
func (t *Tongues) top(ctx context.Context, who ident.AccountID) (*space.FS, space.Info, error) {
	names, err := t.spaces.Names(ctx, who)
	if err != nil {
		return nil, space.Info{}, err
	}
	if len(names) == 0 {
		return nil, space.Info{}, space.ErrNotFound
	}
	fs, err := t.spaces.Space(ctx, who, names[0])
	if err != nil {
		return nil, space.Info{}, err
	}
	top, err := fs.Stat(ctx, "/")
	return fs, top, err
}

// Choose has a person be spoken to in a language; nil leaves it to their browser again.
func (t *Tongues) Choose(ctx context.Context, who ident.AccountID, w *i18n.Words) error {
	fs, _, err := t.top(ctx, who)
	if err != nil {
		return err
	}
	props, lang := map[string][]byte{property: nil}, ""
	if w != nil {
		lang = w.Lang()
		props[property] = []byte(lang)
	}
	if _, err := fs.SetProps(ctx, "/", props, space.WriteOptions{}); err != nil {
		return err
	}
	t.note(who, lang)
	return nil
}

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
	languageProperty = "redhen:language"
	cacheTTL         = time.Minute            // a choice that was made elsewhere may be so late
	readTimeout      = 300 * time.Millisecond // a page does not wait longer for a house far away
	maxCachedUsers   = 1000                   // people who are remembered
)

// SpaceProvider finds the files of people; the doors have the same.
type SpaceProvider interface {
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Store are the choices. They may be used from many goroutines.
type Store struct {
	spaces SpaceProvider
	now    func() time.Time

	mu    sync.Mutex // guards known
	cache map[ident.AccountID]cachedPreference
}

type cachedPreference struct {
	lang      string // empty: none was made
	fetchedAt time.Time
}

// New returns the choices of the people who own spaces; now is the clock.
func New(spaces SpaceProvider, now func() time.Time) *Store {
	return &Store{spaces: spaces, now: now, cache: map[ident.AccountID]cachedPreference{}}
}

// Preferred returns the language that a person chose, nil when they chose none, or nobody can say
// so quickly. It looks once a minute.
func (t *Store) Preferred(ctx context.Context, user ident.AccountID) *i18n.Translator {
	if user == "" {
		return nil
	}
	t.mu.Lock()
	c, ok := t.cache[user]
	t.mu.Unlock()
	if !ok || t.now().Sub(c.fetchedAt) >= cacheTTL {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		if lang, err := t.readPreference(ctx, user); err == nil {
			c.lang = lang
		}
		t.updateCache(user, c.lang)
	}
	return i18n.ForLanguage(c.lang)
}

// ForRequest returns the language in which a person is answered: the one that they chose, else the
// one that their browser or program likes best. A nil t knows of no choices.
func (t *Store) ForRequest(r *http.Request, user ident.AccountID) *i18n.Translator {
	if t != nil {
		if chosen := t.Preferred(r.Context(), user); chosen != nil {
			return chosen
		}
	}
	return i18n.ForRequest(r)
}

func (t *Store) updateCache(user ident.AccountID, lang string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.cache) >= maxCachedUsers {
		clear(t.cache)
	}
	t.cache[user] = cachedPreference{lang, t.now()}
}

func (t *Store) readPreference(ctx context.Context, user ident.AccountID) (string, error) {
	_, root, err := t.rootFolder(ctx, user)
	return string(root.Props[languageProperty]), err
}

// rootFolder returns a person's first space, which is their own, and its top folder.
func (t *Store) rootFolder(ctx context.Context, user ident.AccountID) (*space.FS, space.Info, error) {
	names, err := t.spaces.SpaceNames(ctx, user)
	if err != nil {
		return nil, space.Info{}, err
	}
	if len(names) == 0 {
		return nil, space.Info{}, space.ErrNotFound
	}
	fs, err := t.spaces.Space(ctx, user, names[0])
	if err != nil {
		return nil, space.Info{}, err
	}
	root, err := fs.Stat(ctx, "/")
	return fs, root, err
}

// SetPreferred has a person be spoken to in a language; nil leaves it to their browser again.
func (t *Store) SetPreferred(ctx context.Context, user ident.AccountID, translator *i18n.Translator) error {
	fs, _, err := t.rootFolder(ctx, user)
	if err != nil {
		return err
	}
	props, lang := map[string][]byte{languageProperty: nil}, ""
	if translator != nil {
		lang = translator.Lang()
		props[languageProperty] = []byte(lang)
	}
	if _, err := fs.SetProps(ctx, "/", props, space.WriteOptions{}); err != nil {
		return err
	}
	t.updateCache(user, lang)
	return nil
}

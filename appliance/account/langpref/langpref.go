// Package langpref stores each user's preferred language. A preference applies at every house and
// on every device, because it is stored with the user's files, as a property of the root folder of
// their space (their file tree). Boxes of all releases preserve that property, and file clients
// never see it.
package langpref

import (
	"context"
	"net/http"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/lru"
)

const (
	languageProperty = "redhen:language"
	cacheTTL         = time.Minute            // a change made on another box may take this long to show
	readTimeout      = 300 * time.Millisecond // the longest that a page waits for a user's preference to be read from another house
	maxCachedUsers   = 1000
)

// SpaceProvider looks up the spaces of a user. The frontends use the same methods.
type SpaceProvider interface {
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Store reads, caches and sets the language preferences of users. It is safe for concurrent use.
type Store struct {
	spaces SpaceProvider
	now    func() time.Time
	cache  *lru.Cache[ident.AccountID, cachedPreference]
}

type cachedPreference struct {
	lang      string // empty if the user has no preference
	fetchedAt time.Time
}

// New returns a Store for the users who own the given spaces. The function now returns the current
// time.
func New(spaces SpaceProvider, now func() time.Time) *Store {
	return &Store{spaces: spaces, now: now, cache: lru.New[ident.AccountID, cachedPreference](maxCachedUsers)}
}

// PreferredTranslator returns the translator for the language that a user chose. It returns nil if the user
// has no preference, or if the preference is not cached and cannot be read within readTimeout. It
// reads each user's preference at most once a minute.
func (s *Store) PreferredTranslator(ctx context.Context, user ident.AccountID) *i18n.Translator {
	if user == "" {
		return nil
	}
	c, ok := s.cache.Get(user)
	if !ok || s.now().Sub(c.fetchedAt) >= cacheTTL {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		if lang, err := s.readPreference(ctx, user); err == nil {
			c.lang = lang
		}
		s.cache.Put(user, cachedPreference{c.lang, s.now()}, 1)
	}
	return i18n.ForLanguage(c.lang)
}

// ForRequest returns the translator for the response to a user's request. It uses the user's stored
// preference if there is one, and otherwise the language that the browser or client prefers. A nil
// Store has no stored preferences.
func (s *Store) ForRequest(r *http.Request, user ident.AccountID) *i18n.Translator {
	if s != nil {
		if chosen := s.PreferredTranslator(r.Context(), user); chosen != nil {
			return chosen
		}
	}
	return i18n.ForRequest(r)
}

func (s *Store) readPreference(ctx context.Context, user ident.AccountID) (string, error) {
	_, root, err := s.rootFolder(ctx, user)
	return string(root.Props[languageProperty]), err
}

// rootFolder returns a user's first space, which is their own, and its root folder.
func (s *Store) rootFolder(ctx context.Context, user ident.AccountID) (*space.FS, space.Info, error) {
	names, err := s.spaces.SpaceNames(ctx, user)
	if err != nil {
		return nil, space.Info{}, err
	}
	if len(names) == 0 {
		return nil, space.Info{}, space.ErrNotFound
	}
	fs, err := s.spaces.Space(ctx, user, names[0])
	if err != nil {
		return nil, space.Info{}, err
	}
	root, err := fs.Stat(ctx, "/")
	return fs, root, err
}

// SetPreferred stores a user's preferred language. A nil translator clears the preference, so that
// the browser's setting applies again.
func (s *Store) SetPreferred(ctx context.Context, user ident.AccountID, translator *i18n.Translator) error {
	fs, _, err := s.rootFolder(ctx, user)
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
	s.cache.Put(user, cachedPreference{lang, s.now()}, 1)
	return nil
}

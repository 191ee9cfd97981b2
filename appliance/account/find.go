package account

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// Find returns the account that a person means by what they typed to log in: the login name,
// or their own name in any way in which people write it, as long as it is only theirs.
func Find(v circlestate.View, typed string) (circlestate.Account, bool) {
	if a, ok := v.AccountByName(CleanName(typed)); ok {
		return a, true
	}
	return search(v, typed, spellingsOf)
}

// search finds an account by the name of its person. Those whom it suits best count, and
// of two it is neither's. spell is spellingsOf, or remembers what that said.
func search(v circlestate.View, typed string, spell func(string) spellings) (found circlestate.Account, ok bool) {
	if !utf8.ValidString(typed) { // from a program that is older than UTF-8
		for _, reading := range readings(typed) {
			if found, ok = search(v, strings.ToValidUTF8(reading, ""), spell); ok {
				break
			}
		}
		return found, ok
	}
	t, best := spellingsOf(bare(typed)), 0
	for _, a := range v.Accounts() {
		if a.Removed {
			continue
		}
		n := max(t.suits(spell(a.FullName)), t.suits(spell(a.Name)))
		if n == 0 || n < best {
			continue
		}
		found, ok, best = a, n > best, n
	}
	if name, titled := untitled(typed); titled && best == 0 {
		return search(v, name, spell)
	}
	if !ok {
		return circlestate.Account{}, false
	}
	return found, true
}

// untitled drops what people put before their name: "Frau Dr. Kern" is Kern.
func untitled(typed string) (name string, titled bool) {
	titles := []string{"mr", "mrs", "ms", "miss", "dr", "prof", "herr", "frau"}
	words := strings.Fields(typed)
	for len(words) > 1 && slices.Contains(titles, strings.ToLower(strings.TrimSuffix(words[0], "."))) {
		words, titled = words[1:], true
	}
	return strings.Join(words, " "), titled
}

// bare drops what browsers and Windows put around a name: ADDRESS\name, name@address.
func bare(typed string) string {
	typed = strings.TrimSpace(readable(typed))
	typed = typed[strings.LastIndexByte(typed, '\\')+1:]
	if i := strings.IndexByte(typed, '@'); i > 0 {
		typed = typed[:i]
	}
	if strings.ContainsRune(typed, '/') {
		return ""
	}
	return typed
}

// spellings are the words of a name as it is written, in letters, in letters with umlauts
// written out, and in those that tell no habits of spelling apart.
type spellings [4][]string

func spellingsOf(name string) spellings {
	words := translit.Words(name)
	return spellings{translit.Plain(name), words, translit.WithUmlauts(name), loosely(words)}
}

// habits are ways to spell the same sound: Sergey, Sergei and Sergej, Jörg, Joerg and Jorg.
var habits = strings.NewReplacer("ae", "a", "oe", "o", "ue", "u", "aa", "a", "kh", "h", "ks", "x", "ph", "f", "ou", "u", "y", "i", "j", "i", "w", "v")

func loosely(words []string) (loose []string) {
	for _, w := range words {
		loose = append(loose, string(slices.Compact([]byte(habits.Replace(w)))))
	}
	return loose
}

// suits tells how surely somebody who types t means the person of that name: 0 is not at
// all. A whole name goes before a part of one, and an exact way to write it before a loose one.
func (t spellings) suits(name spellings) int {
	last := len(t) - 1
	for i := range last {
		if whole(t[i], name[i]) || i > 0 && whole(t[1], name[i]) {
			return 4
		}
	}
	for i := range last {
		if part(t[i], name[i]) || i > 0 && part(t[1], name[i]) {
			return 3
		}
	}
	switch {
	case whole(t[last], name[last]):
		return 2
	case part(t[last], name[last]):
		return 1
	}
	return 0
}

// whole reports whether two names are the same but for what parts their words.
func whole(typed, name []string) bool {
	return len(typed) > 0 && strings.Join(typed, "") == strings.Join(name, "")
}

// part reports whether all that was typed are words of a name, in any order, some perhaps
// as a first letter or without a space between them.
func part(typed, name []string) bool {
	known := false
	for _, w := range typed {
		initial := len(w) == 1 && slices.ContainsFunc(name, func(n string) bool { return strings.HasPrefix(n, w) })
		switch {
		case len(w) > 1 && within(w, name), slices.Contains(name, w):
			known = true
		case !initial:
			return false
		}
	}
	return known
}

// within reports whether a word is made of words of a name, in their order.
func within(w string, name []string) bool {
	if w == "" {
		return true
	}
	for i, n := range name {
		if rest, ok := strings.CutPrefix(w, n); ok && n != "" && within(rest, name[i+1:]) {
			return true
		}
	}
	return false
}

// memory spares the work of spelling the same names at each login.
type memory struct {
	mu    sync.Mutex // guards names
	names map[string]spellings
}

// maxSpelled bounds a memory: two names of each account, and some that changed.
const maxSpelled = 3 * circlestate.MaxAccounts

func (m *memory) spell(name string) spellings {
	m.mu.Lock()
	defer m.mu.Unlock()
	s, ok := m.names[name]
	if !ok {
		if m.names == nil || len(m.names) >= maxSpelled {
			m.names = map[string]spellings{}
		}
		s = spellingsOf(name)
		m.names[name] = s
	}
	return s
}

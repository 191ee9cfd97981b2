package account

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// FindByName returns the account that a person means by what they typed to log in: the login name,
// or their own name in any way in which people write it, as long as it is only theirs.
func FindByName(v circlestate.View, typed string) (circlestate.Account, bool) {
	if a, ok := v.AccountByName(NormalizeLoginName(typed)); ok {
		return a, true
	}
	return fuzzyFindAccount(v, typed, spellingsOf)
}

// fuzzyFindAccount finds an account by the name of its person. Those whom it suits best count, and
// of two it is neither's. spell is spellingsOf, or remembers what that said.
func fuzzyFindAccount(v circlestate.View, typed string, spell func(string) nameSpellings) (found circlestate.Account, ok bool) {
	if !utf8.ValidString(typed) { // from a program that is older than UTF-8
		for _, decoded := range candidateDecodings(typed) {
			if found, ok = fuzzyFindAccount(v, strings.ToValidUTF8(decoded, ""), spell); ok {
				break
			}
		}
		return found, ok
	}
	t, best := spellingsOf(stripDomain(typed)), 0
	for _, a := range v.Accounts() {
		if a.Removed {
			continue
		}
		n := max(t.matchScore(spell(a.FullName)), t.matchScore(spell(a.Name)))
		if n == 0 || n < best {
			continue
		}
		found, ok, best = a, n > best, n
	}
	if name, hadTitle := stripTitles(typed); hadTitle && best == 0 {
		return fuzzyFindAccount(v, name, spell)
	}
	if !ok {
		return circlestate.Account{}, false
	}
	return found, true
}

// stripTitles drops what people put before their name: "Frau Dr. Kern" is Kern.
func stripTitles(typed string) (name string, hadTitle bool) {
	titles := []string{"mr", "mrs", "ms", "miss", "dr", "prof", "herr", "frau"}
	words := strings.Fields(typed)
	for len(words) > 1 && slices.Contains(titles, strings.ToLower(strings.TrimSuffix(words[0], "."))) {
		words, hadTitle = words[1:], true
	}
	return strings.Join(words, " "), hadTitle
}

// stripDomain drops what browsers and Windows put around a name: ADDRESS\name, name@address.
func stripDomain(typed string) string {
	typed = strings.TrimSpace(toUTF8(typed))
	typed = typed[strings.LastIndexByte(typed, '\\')+1:]
	if i := strings.IndexByte(typed, '@'); i > 0 {
		typed = typed[:i]
	}
	if strings.ContainsRune(typed, '/') {
		return ""
	}
	return typed
}

// nameSpellings are the words of a name as it is written, in letters, in letters with umlauts
// written out, and in those that tell no habits of spelling apart.
type nameSpellings [4][]string

func spellingsOf(name string) nameSpellings {
	words := translit.ASCIIWords(name)
	return nameSpellings{translit.OriginalWords(name), words, translit.ExpandedUmlautWords(name), foldSpellings(words)}
}

// spellingVariants are ways to spell the same sound: Sergey, Sergei and Sergej, Jörg, Joerg and Jorg.
var spellingVariants = strings.NewReplacer("ae", "a", "oe", "o", "ue", "u", "aa", "a", "kh", "h", "ks", "x", "ph", "f", "ou", "u", "y", "i", "j", "i", "w", "v")

func foldSpellings(words []string) (loose []string) {
	for _, w := range words {
		loose = append(loose, string(slices.Compact([]byte(spellingVariants.Replace(w)))))
	}
	return loose
}

// matchScore tells how surely somebody who types t means the person of that name: 0 is not at
// all. A whole name goes before a part of one, and an exact way to write it before a loose one.
func (t nameSpellings) matchScore(name nameSpellings) int {
	last := len(t) - 1
	for i := range last {
		if matchesWholeName(t[i], name[i]) || i > 0 && matchesWholeName(t[1], name[i]) {
			return 4
		}
	}
	for i := range last {
		if matchesPartOfName(t[i], name[i]) || i > 0 && matchesPartOfName(t[1], name[i]) {
			return 3
		}
	}
	switch {
	case matchesWholeName(t[last], name[last]):
		return 2
	case matchesPartOfName(t[last], name[last]):
		return 1
	}
	return 0
}

// matchesWholeName reports whether two names are the same but for what parts their words.
func matchesWholeName(typed, name []string) bool {
	return len(typed) > 0 && strings.Join(typed, "") == strings.Join(name, "")
}

// matchesPartOfName reports whether all that was typed are words of a name, in any order, some perhaps
// as a first letter or without a space between them.
func matchesPartOfName(typed, name []string) bool {
	matchedWord := false
	for _, w := range typed {
		initial := len(w) == 1 && slices.ContainsFunc(name, func(n string) bool { return strings.HasPrefix(n, w) })
		switch {
		case len(w) > 1 && isConcatenationOf(w, name), slices.Contains(name, w):
			matchedWord = true
		case !initial:
			return false
		}
	}
	return matchedWord
}

// isConcatenationOf reports whether a word is made of words of a name, in their order.
func isConcatenationOf(w string, name []string) bool {
	if w == "" {
		return true
	}
	for i, n := range name {
		if rest, ok := strings.CutPrefix(w, n); ok && n != "" && isConcatenationOf(rest, name[i+1:]) {
			return true
		}
	}
	return false
}

// spellingCache spares the work of spelling the same names at each login.
type spellingCache struct {
	mu      sync.Mutex // guards names
	entries map[string]nameSpellings
}

// maxCachedSpellings bounds a memory: two names of each account, and some that changed.
const maxCachedSpellings = 3 * circlestate.MaxAccounts

func (m *spellingCache) get(name string) nameSpellings {
	m.mu.Lock()
	defer m.mu.Unlock()
	s, ok := m.entries[name]
	if !ok {
		if m.entries == nil || len(m.entries) >= maxCachedSpellings {
			m.entries = map[string]nameSpellings{}
		}
		s = spellingsOf(name)
		m.entries[name] = s
	}
	return s
}

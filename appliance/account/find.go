package account

import (
	"slices"
	"strings"
	"unicode/utf8"

	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// FindByName returns the account that a user means by the name typed at login. That is either the
// login name, or the user's full name in any common spelling, provided that the name fits only one
// user.
func FindByName(v circlestate.View, typed string) (circlestate.Account, bool) {
	if a, ok := v.AccountByName(NormalizeLoginName(typed)); ok {
		return a, true
	}
	return fuzzyFindAccount(v, typed, spellingsOf)
}

// fuzzyFindAccount finds an account by fuzzy matching of the user's name. Only the best match
// counts, and a tie matches no account. The spell function is spellingsOf or a cache of its
// results.
func fuzzyFindAccount(v circlestate.View, typed string, spell func(string) nameSpellings) (found circlestate.Account, ok bool) {
	if !utf8.ValidString(typed) { // sent by a client that predates UTF-8
		for _, decoded := range candidateDecodings(typed) {
			if found, ok = fuzzyFindAccount(v, strings.ToValidUTF8(decoded, ""), spell); ok {
				break
			}
		}
		return found, ok
	}
	t, best := spellingsOf(stripDomain(typed)), 0
	for _, a := range v.Accounts() {
		if a.IsRemoved {
			continue
		}
		n := max(t.matchScore(spell(a.FullName)), t.matchScore(spell(a.LoginName)))
		if n == 0 || n < best {
			continue
		}
		found, ok, best = a, n > best, n
	}
	if name, hadTitle := stripHonorifics(typed); hadTitle && best == 0 {
		return fuzzyFindAccount(v, name, spell)
	}
	if !ok {
		return circlestate.Account{}, false
	}
	return found, true
}

// stripHonorifics removes the titles before a name, so that "Frau Dr. Kern" becomes "Kern". It reports
// whether there were any.
func stripHonorifics(typed string) (name string, hadTitle bool) {
	titles := []string{"mr", "mrs", "ms", "miss", "dr", "prof", "herr", "frau"}
	words := strings.Fields(typed)
	for len(words) > 1 && slices.Contains(titles, strings.ToLower(strings.TrimSuffix(words[0], "."))) {
		words, hadTitle = words[1:], true
	}
	return strings.Join(words, " "), hadTitle
}

// stripDomain removes the domain that browsers and Windows add to a name, as in ADDRESS\name and
// name@address. It returns "" if the name contains a slash.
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

// nameSpellings holds the words of a name in four forms: as written, transliterated to ASCII,
// transliterated with umlauts spelled out, and with spelling variants folded together.
type nameSpellings [4][]string

func spellingsOf(name string) nameSpellings {
	words := translit.ASCIIWords(name)
	return nameSpellings{translit.OriginalScriptWords(name), words, translit.ExpandedUmlautWords(name), foldSpellings(words)}
}

// spellingVariantReplacer folds different spellings of the same sound, such as Sergey, Sergei and Sergej,
// or Jörg, Joerg and Jorg.
var spellingVariantReplacer = strings.NewReplacer("ae", "a", "oe", "o", "ue", "u", "aa", "a", "kh", "h", "ks", "x", "ph", "f", "ou", "u", "y", "i", "j", "i", "w", "v")

// foldSpellings applies spellingVariantReplacer to each word and collapses repeated letters.
func foldSpellings(words []string) (loose []string) {
	for _, w := range words {
		loose = append(loose, string(slices.Compact([]byte(spellingVariantReplacer.Replace(w)))))
	}
	return loose
}

// matchScore rates how likely it is that someone who typed s means the user with the given name.
// Zero means no match. An exact spelling ranks above a loose one, and within each of those a whole
// name ranks above a part of a name.
func (s nameSpellings) matchScore(name nameSpellings) int {
	last := len(s) - 1
	for i := range last {
		if matchesWholeName(s[i], name[i]) || i > 0 && matchesWholeName(s[1], name[i]) {
			return 4
		}
	}
	for i := range last {
		if matchesPartOfName(s[i], name[i]) || i > 0 && matchesPartOfName(s[1], name[i]) {
			return 3
		}
	}
	switch {
	case matchesWholeName(s[last], name[last]):
		return 2
	case matchesPartOfName(s[last], name[last]):
		return 1
	}
	return 0
}

// matchesWholeName reports whether two names are equal apart from the separators between their
// words.
func matchesWholeName(typed, name []string) bool {
	return len(typed) > 0 && strings.Join(typed, "") == strings.Join(name, "")
}

// matchesPartOfName reports whether all typed words are words of the name, in any order. Some of
// them may be initials, or may be run together without a space.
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

// isConcatenationOf reports whether w is a concatenation of words of the name, in their original
// order.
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

// maxCachedSpellings bounds the cache of spellings. It allows for two names per account, and for some
// names that have since changed.
const maxCachedSpellings = 3 * circlestate.MaxAccounts

// cachedSpellings avoids recomputing the spellings of the same names at every login.
func (a *Authenticator) cachedSpellings(name string) nameSpellings {
	s, ok := a.nameSpellingCache.Get(name)
	if !ok {
		s = spellingsOf(name)
		a.nameSpellingCache.Put(name, s, 1)
	}
	return s
}

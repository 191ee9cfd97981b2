package account

import (
	"cmp"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// DisplayNames returns the display name of each account. That is the user's full name, followed by
// the login name if another user has the same or a very similar name.
func DisplayNames(accounts []circlestate.Account) map[ident.AccountID]string {
	nameCounts := map[string]int{}
	for _, a := range accounts {
		nameCounts[similarNameKey(a)]++
	}
	names := map[ident.AccountID]string{}
	for _, a := range accounts {
		names[a.ID] = FullName(a)
		if nameCounts[similarNameKey(a)] > 1 && names[a.ID] != a.LoginName {
			names[a.ID] += " (" + a.LoginName + ")"
		}
	}
	return names
}

// FullName returns the user's full name, or the login name if no full name is set.
func FullName(a circlestate.Account) string { return cmp.Or(a.FullName, a.LoginName) }

// similarNameKey returns a key that is equal for users whose names are easily confused.
func similarNameKey(a circlestate.Account) string {
	name := FullName(a)
	if s := strings.Join(foldSpellings(translit.ASCIIWords(name)), " "); s != "" {
		return s
	}
	return name
}

// AccountsWithSimilarName returns the existing accounts that might belong to a person with the
// given name.
func AccountsWithSimilarName(accounts []circlestate.Account, name string) (list []circlestate.Account) {
	for _, a := range accounts {
		if MayBeSamePerson(name, a.FullName) || MayBeSamePerson(name, a.LoginName) {
			list = append(list, a)
		}
	}
	return list
}

// MayBeSamePerson reports whether two names might refer to the same person, because they are equal
// or one is part of the other.
func MayBeSamePerson(name, other string) bool {
	one, two := spellingsOf(name), spellingsOf(other)
	return one.matchScore(two) > 0 || two.matchScore(one) > 0
}

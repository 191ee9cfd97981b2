package account

import (
	"strings"

	"redhen/provision/ident"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// DisplayNames returns what people call each account: the name of its person, and with it the login
// name where another person's name is the same, or nearly so.
func DisplayNames(accounts []circlestate.Account) map[ident.AccountID]string {
	nameCounts := map[string]int{}
	for _, a := range accounts {
		nameCounts[similarNameKey(a)]++
	}
	names := map[ident.AccountID]string{}
	for _, a := range accounts {
		names[a.ID] = FullName(a)
		if nameCounts[similarNameKey(a)] > 1 && names[a.ID] != a.Name {
			names[a.ID] += " (" + a.Name + ")"
		}
	}
	return names
}

// FullName is what friends call somebody.
func FullName(a circlestate.Account) string {
	if a.FullName != "" {
		return a.FullName
	}
	return a.Name
}

// similarNameKey is the same for names that are easily taken for each other.
func similarNameKey(a circlestate.Account) string {
	name := FullName(a)
	if s := strings.Join(foldSpellings(translit.ASCIIWords(name)), " "); s != "" {
		return s
	}
	return name
}

// AccountsWithSimilarName lists the accounts that somebody of that name may have already.
func AccountsWithSimilarName(accounts []circlestate.Account, name string) (list []circlestate.Account) {
	for _, a := range accounts {
		if MayBeSamePerson(name, a.FullName) || MayBeSamePerson(name, a.Name) {
			list = append(list, a)
		}
	}
	return list
}

// MayBeSamePerson reports whether two names may be one person's: the same, or one a part of the other.
func MayBeSamePerson(name, other string) bool {
	one, two := spellingsOf(name), spellingsOf(other)
	return one.matchScore(two) > 0 || two.matchScore(one) > 0
}

package account

import (
	"strings"

	"redhen/provision/ident"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// Called returns what people call each account: the name of its person, and with it the login
// name where another person's name is the same, or nearly so.
func Called(accounts []circlestate.Account) map[ident.AccountID]string {
	bear := map[string]int{}
	for _, a := range accounts {
		bear[sound(a)]++
	}
	names := map[ident.AccountID]string{}
	for _, a := range accounts {
		names[a.ID] = FullName(a)
		if bear[sound(a)] > 1 && names[a.ID] != a.Name {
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

// sound is the same for names that are easily taken for each other.
func sound(a circlestate.Account) string {
	name := FullName(a)
	if s := strings.Join(loosely(translit.Words(name)), " "); s != "" {
		return s
	}
	return name
}

// Namesakes lists the accounts that somebody of that name may have already.
func Namesakes(accounts []circlestate.Account, name string) (list []circlestate.Account) {
	for _, a := range accounts {
		if MayBe(name, a.FullName) || MayBe(name, a.Name) {
			list = append(list, a)
		}
	}
	return list
}

// MayBe reports whether two names may be one person's: the same, or one a part of the other.
func MayBe(name, other string) bool {
	one, two := spellingsOf(name), spellingsOf(other)
	return one.suits(two) > 0 || two.suits(one) > 0
}

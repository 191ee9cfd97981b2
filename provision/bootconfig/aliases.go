package bootconfig

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// The following maps translate the aliases that users type to the keys of redhen.toml. Spaces,
// hyphens, punctuation and letter case are ignored, and one typo in a longer word is tolerated.

var topLevelKeyAliases = sync.OnceValue(func() map[string]string {
	return parseAliases(`version
		circle kreis circlename
		house haus home housename hausname
		box boxname hostname
		keeper owner login user username person besitzer benutzer benutzername
		password passwort kennwort keeperpassword
		ticket invite einladung
		ways
		claim_hash claim
		time_zone zeitzone tz
		country land
		setup_password
		ipfs
		ipfs_bootstrap
		mainline bittorrent
		mainline_bootstrap bittorrentbootstrap
		wifi wlan wifis network networks netzwerk
		reset
		seen
		gift
		kept_days`)
})

var wifiKeyAliases = sync.OnceValue(func() map[string]string {
	return parseAliases(`ssid name wifi wlan network netzwerk netz wifiname wlanname networkname netzwerkname wifissid wlanssid
		ssid_hex
		passphrase password pass key psk passwort kennwort passwd pw wifipassword wlanpasswort wifikey wifipass networkkey networkpassword schluessel schlüssel netzwerkschlüssel wpakey wpapassword wifipassphrase wlanschlüssel wlankennwort wlannetzwerkschlüssel
		pmk
		hidden versteckt verborgen
		country land`)
})

var resetKeyAliases = sync.OnceValue(func() map[string]string { return parseAliases("wanted\npassword passwort kennwort") })

// parseAliases builds an alias map from a list that has the spellings of one key on each line. The
// first spelling on a line is the canonical key.
func parseAliases(list string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(list) {
		spellings := strings.Fields(line)
		for _, s := range spellings {
			all[normalizeKey(s)] = spellings[0]
		}
	}
	return all
}

// normalizeKey returns only the letters and digits of s, in lower case.
func normalizeKey(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, s)
}

// matchKey returns the canonical key that the user meant. It returns "" if the typed text matches
// no key, or could match two different keys.
func matchKey(typed string, aliases map[string]string) string {
	typed = normalizeKey(typed)
	if word := aliases[typed]; word != "" {
		return word
	}
	match := ""
	for _, alias := range slices.Sorted(maps.Keys(aliases)) {
		if !isOneTypoApart(typed, alias) {
			continue
		}
		if match != "" && match != aliases[alias] {
			return ""
		}
		match = aliases[alias]
	}
	return match
}

// isOneTypoApart reports whether two words differ by at most one typo: a substituted, missing or
// extra letter, or two transposed letters. The longer word must have at least five letters.
func isOneTypoApart(a, b string) bool {
	x, y := []rune(a), []rune(b)
	if len(x) > len(y) {
		x, y = y, x
	}
	if len(x) < 4 || len(y) < 5 || len(y)-len(x) > 1 {
		return false
	}
	i := 0
	for i < len(x) && x[i] == y[i] {
		i++
	}
	if len(x) < len(y) {
		return slices.Equal(x[i:], y[i+1:])
	}
	return i == len(x) || slices.Equal(x[i+1:], y[i+1:]) ||
		i+1 < len(x) && x[i] == y[i+1] && x[i+1] == y[i] && slices.Equal(x[i+2:], y[i+2:])
}

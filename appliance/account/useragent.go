package account

import (
	"cmp"
	"strings"
	"unicode"

	"redhen/provision/roster"
)

// maxAppNameLen is how many characters of what an app says of itself are kept.
const maxAppNameLen = 60

// AppName returns what people would call the program that sends this User-Agent, in no
// language: "Nextcloud (Linux)", "Nextcloud (Anna's iPhone)", "DAVx5 (Android)". It is never
// empty, and fit for the name of a device. Anybody may have written it: it proves nothing.
func AppName(userAgent string) string {
	app, platform := parseUserAgent(sanitizeText(userAgent))
	app = truncateWithEllipsis(cmp.Or(app, "App"), maxAppNameLen/3)
	if platform == "" {
		return app
	}
	return sanitizeText(app + " (" + truncateWithEllipsis(platform, maxAppNameLen*2/3) + ")")
}

// parseUserAgent knows the forms that apps send when they log in, and those of their other requests.
func parseUserAgent(agent string) (app, platform string) {
	before, rest, _ := strings.Cut(agent, " (")
	if strings.HasPrefix(before, "Mozilla/") {
		system, product, _ := strings.Cut(rest, ")")
		return appFromProducts(product), detectOS(system)
	}
	if i := strings.LastIndex(agent, " ("); i > 0 {
		machine, kind := agent[:i], strings.TrimSuffix(agent[i+2:], ")")
		switch system, desktop := strings.CutPrefix(kind, "Desktop Client - "); {
		case desktop:
			return "Nextcloud", machine + ", " + cmp.Or(detectOS(system), system)
		case kind == "Android", kind == "Nextcloud iOS":
			return "Nextcloud", machine
		}
	}
	product, _, _ := strings.Cut(before, "/")
	return strings.TrimSpace(product), detectOS(agent[len(product):])
}

// appFromProducts finds the program among the products of a User-Agent that begins like a browser's.
func appFromProducts(products string) string {
	for _, known := range []string{"Nextcloud", "ownCloud", "Thunderbird"} {
		if strings.Contains(products, known) {
			return known
		}
	}
	first, _, _ := strings.Cut(products, "/")
	if first = strings.TrimSpace(first); first != "mirall" {
		return first
	}
	return "ownCloud" // which began under that name
}

// detectOS returns the operating system that a text names, empty for none.
func detectOS(text string) string {
	for _, s := range [][2]string{{"Android", "Android"}, {"iOS", "iOS"}, {"iPhone", "iOS"}, {"Mac", "macOS"}, {"macOS", "macOS"}, {"Windows", "Windows"}, {"Linux", "Linux"}} {
		if strings.Contains(text, s[0]) {
			return s[1]
		}
	}
	return ""
}

// sanitizeText leaves letters that show, and single spaces.
func sanitizeText(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, toUTF8(s))
	return strings.Join(strings.Fields(roster.NormalizeName(s)), " ")
}

func truncateWithEllipsis(s string, maxRunes int) string {
	if r := []rune(s); len(r) > maxRunes {
		return strings.TrimSpace(string(r[:maxRunes-1])) + "…"
	}
	return s
}

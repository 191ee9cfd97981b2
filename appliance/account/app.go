package account

import (
	"cmp"
	"strings"
	"unicode"

	"redhen/provision/roster"
)

// maxAppName is how many characters of what an app says of itself are kept.
const maxAppName = 60

// AppName returns what people would call the program that sends this User-Agent, in no
// language: "Nextcloud (Linux)", "Nextcloud (Anna's iPhone)", "DAVx5 (Android)". It is never
// empty, and fit for the name of a device. Anybody may have written it: it proves nothing.
func AppName(userAgent string) string {
	app, on := appAndMachine(plainText(userAgent))
	app = shorten(cmp.Or(app, "App"), maxAppName/3)
	if on == "" {
		return app
	}
	return plainText(app + " (" + shorten(on, maxAppName*2/3) + ")")
}

// appAndMachine knows the forms that apps send when they log in, and those of their other requests.
func appAndMachine(agent string) (app, on string) {
	before, rest, _ := strings.Cut(agent, " (")
	if strings.HasPrefix(before, "Mozilla/") {
		system, product, _ := strings.Cut(rest, ")")
		return brand(product), systemOf(system)
	}
	if i := strings.LastIndex(agent, " ("); i > 0 {
		machine, kind := agent[:i], strings.TrimSuffix(agent[i+2:], ")")
		switch system, desktop := strings.CutPrefix(kind, "Desktop Client - "); {
		case desktop:
			return "Nextcloud", machine + ", " + cmp.Or(systemOf(system), system)
		case kind == "Android", kind == "Nextcloud iOS":
			return "Nextcloud", machine
		}
	}
	product, _, _ := strings.Cut(before, "/")
	return strings.TrimSpace(product), systemOf(agent[len(product):])
}

// brand finds the program among the products of a User-Agent that begins like a browser's.
func brand(products string) string {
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

// systemOf returns the operating system that a text names, empty for none.
func systemOf(text string) string {
	for _, s := range [][2]string{{"Android", "Android"}, {"iOS", "iOS"}, {"iPhone", "iOS"}, {"Mac", "macOS"}, {"macOS", "macOS"}, {"Windows", "Windows"}, {"Linux", "Linux"}} {
		if strings.Contains(text, s[0]) {
			return s[1]
		}
	}
	return ""
}

// plainText leaves letters that show, and single spaces.
func plainText(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, readable(s))
	return strings.Join(strings.Fields(roster.CleanName(s)), " ")
}

func shorten(s string, most int) string {
	if r := []rune(s); len(r) > most {
		return strings.TrimSpace(string(r[:most-1])) + "…"
	}
	return s
}

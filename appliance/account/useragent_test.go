package account

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestAppName_DerivedFromUserAgent(t *testing.T) {
	for agent, want := range map[string]string{
		"Mozilla/5.0 (Linux) mirall/3.7.3git (Nextcloud, debian-6.1.0 ClientArchitecture: x86_64)": "Nextcloud (Linux)",
		"Mozilla/5.0 (Macintosh) mirall/2.11.0 (ownCloud, osx-21.6.0)":                             "ownCloud (macOS)",
		"Mozilla/5.0 (Windows) mirall/2.5.0":                                                       "ownCloud (Windows)",
		"anna-laptop (Desktop Client - Macintosh)":                                                 "Nextcloud (anna-laptop, macOS)",
		"Samsung SM-G991B (Android)":                                                               "Nextcloud (Samsung SM-G991B)",
		"Mozilla/5.0 (Android) Nextcloud-android/3.29.0":                                           "Nextcloud (Android)",
		"Jürgens iPhone (2) (Nextcloud iOS)":                                                       "Nextcloud (Jürgens iPhone (2))",
		"J\xfcrgens iPhone (Nextcloud iOS)":                                                        "Nextcloud (Jürgens iPhone)",
		"Mozilla/5.0 (iOS) Nextcloud-iOS/6.1.0":                                                    "Nextcloud (iOS)",
		"DAVx5/4.4.2-ose (dav4jvm; okhttp/4.12.0) Android/14":                                      "DAVx5 (Android)",
		"DAVx5": "DAVx5",
		"Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Thunderbird/128.0": "Thunderbird (Linux)",
		"":                      "App",
		"a\u202e\tb\x00c/1":     "a b c",
		strings.Repeat("x", 99): strings.Repeat("x", 19) + "…",
	} {
		if got := AppName(agent); got != want {
			t.Errorf("AppName(%q) = %q, want %q", agent, got, want)
		}
	}
}

func FuzzAppNameFitsADevice(f *testing.F) {
	f.Add("Mozilla/5.0 (" + strings.Repeat("𝔸", 99) + ") " + strings.Repeat("𝔸", 99))
	f.Add(strings.Repeat("𝔸", 99) + " (Desktop Client - \u0085)")
	f.Fuzz(func(t *testing.T, agent string) {
		if got := AppName(agent); got == "" || !isValidAppName(got) || len(got) > 255 || !utf8.ValidString(got) || strings.ContainsFunc(got, unicode.IsControl) {
			t.Errorf("AppName(%q) = %q", agent, got)
		}
	})
}

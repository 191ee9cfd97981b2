package netaddr

import (
	"errors"
	"strings"
	"testing"
)

var hostPortCases = []struct {
	text, want string
	err        error
}{
	{text: "ben.example.org", want: "ben.example.org:4717"},
	{text: "\u00a0Ben.Example.ORG.:5000\r\n", want: "ben.example.org:5000"},
	{text: "ben.example.org : 5000", want: "ben.example.org:5000"},
	{text: "„ben.example.org:5000“.", want: "ben.example.org:5000"},
	{text: "\u200e<HTTPS://ben.example.org/login?next=a:1>", want: "ben.example.org:4717"},
	{text: "udp://ben.example.org:5000/", want: "ben.example.org:5000"},
	{text: "müller.example", want: "xn--mller-kva.example:4717"},
	{text: "ab--c.example", want: "ab--c.example:4717"},
	{text: "203.0.113.7", want: "203.0.113.7:4717"},
	{text: "::ffff:203.0.113.7", want: "203.0.113.7:4717"},
	{text: "2001:DB8:0::1", want: "[2001:db8::1]:4717"},
	{text: "[2001:db8::1]", want: "[2001:db8::1]:4717"},
	{text: "http://[2001:db8::1]:5000/", want: "[2001:db8::1]:5000"},
	{text: "", err: ErrBadHost},
	{text: ":4717", err: ErrBadHost},
	{text: "4717", err: ErrBadHost},
	{text: "203.0.113", err: ErrBadHost},
	{text: "203.0.113.256:4717", err: ErrBadHost},
	{text: "Ben's box", err: ErrBadHost},
	{text: "ben@example.org", err: ErrBadHost},
	{text: "ben..example.org", err: ErrBadHost},
	{text: strings.Repeat("a", 64) + ".example", err: ErrBadHost},
	{text: "ben.example.org:", err: ErrBadPort},
	{text: "ben.example.org:0", err: ErrBadPort},
	{text: "ben.example.org:65536", err: ErrBadPort},
	{text: "0.0.0.0", err: ErrUnusableAddr},
	{text: "224.0.0.251", err: ErrUnusableAddr},
	{text: "[fe80::1%eth0]:4717", err: ErrUnusableAddr},
}

func TestParseHostPort(t *testing.T) {
	for _, c := range hostPortCases {
		got, err := ParseHostPort(c.text, DefaultPort)
		if !errors.Is(err, c.err) || err == nil && got.String() != c.want {
			t.Errorf("ParseHostPort(%q) = %q, %v; want %q, %v", c.text, got, err, c.want, c.err)
		}
	}
}

// FuzzParseHostPort checks that an accepted address has a canonical form of harmless characters.
func FuzzParseHostPort(f *testing.F) {
	for _, c := range hostPortCases {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseHostPort(text, DefaultPort)
		if err != nil {
			return
		}
		again, err := ParseHostPort(got.String(), 1)
		if err != nil || again != got || strings.Trim(got.Host, "abcdefghijklmnopqrstuvwxyz0123456789-.:") != "" {
			t.Errorf("%q became %q, and then %q, %v", text, got, again, err)
		}
	})
}

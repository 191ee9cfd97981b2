package localname

import (
	"slices"
	"strings"
	"testing"
)

func TestDNSLabel_ConvertsNames(t *testing.T) {
	for name, want := range map[string]string{
		"Oak Street":               "oak-street",
		"  mill--lane  ":           "mill-lane",
		"Bücher & Co.":             "bucher-co",
		"火":                        "huo",
		"-":                        "lucky-eagle",
		"  ":                       "",
		strings.Repeat("a b ", 60): strings.Trim(strings.Repeat("a-b-", 16), "-"),
		strings.Repeat("a", 80):    strings.Repeat("a", maxLabelLen),
	} {
		if got := DNSLabel(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestResponder_DeduplicatesLabels(t *testing.T) {
	n := NewResponder(nil, "Oak Street", AnyBoxLabel, "oak street", " ")
	if got, want := n.Labels(), []string{"oak-street", "redhen"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

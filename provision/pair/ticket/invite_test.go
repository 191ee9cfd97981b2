package ticket

import (
	"net/netip"
	"net/url"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestLinkWithSender_ParsesLikePlainLink checks that a link with sender names parses like a plain
// link, whatever characters the names contain.
func TestLinkWithSender_ParsesLikePlainLink(t *testing.T) {
	tk, err := New(testBoxID(1), NewSecret(), []netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:4717")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []Sender{{"Ada Brown", "Riverside", "Mill Lane"}, {"", "", ""}, {"東京 & #1", "a=b?c#d", "Straße 12 <b>"}} {
		link := tk.LinkWithSender(f)
		got, err := Parse(link)
		if err != nil || got.Text() != tk.Text() {
			t.Errorf("%s: %v", link, err)
		}
		u, err := url.Parse(link)
		if err != nil || u.Host != "redhen.local" || u.Path != "/p" || u.Fragment != tk.Text() {
			t.Errorf("%s: %v", link, err)
			continue
		}
		if diff := cmp.Diff(f, SenderFromQuery(u.Query())); diff != "" {
			t.Error(diff)
		}
	}
}

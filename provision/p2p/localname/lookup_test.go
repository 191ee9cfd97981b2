package localname

import (
	"net/netip"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// buildDNSMessage builds a DNS message that resolves name to 192.168.1.41.
func buildDNSMessage(t testing.TB, id uint16, name string, response bool) []byte {
	t.Helper()
	n := dnsmessage.MustNewName(name)
	msg := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: id, Response: response},
		Questions: []dnsmessage.Question{{Name: n, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}},
		Answers:   []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: n, Class: dnsmessage.ClassINET}, Body: &dnsmessage.AResource{A: [4]byte{192, 168, 1, 41}}}},
	}
	b, err := msg.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestParseResponse_AcceptsOnlyMatchingResponse(t *testing.T) {
	good := buildDNSMessage(t, 7, "redhen-new.local.", true)
	if a, ok := parseResponse(good, 7, UnclaimedBoxLabel); !ok || a != netip.MustParseAddr("192.168.1.41") {
		t.Errorf("got %v", a)
	}
	for name, b := range map[string][]byte{
		"nothing": nil, "cut": good[:len(good)-2], "of another question": buildDNSMessage(t, 8, "redhen-new.local.", true),
		"of another name": buildDNSMessage(t, 7, "redhen.local.", true), "a question": buildDNSMessage(t, 7, "redhen-new.local.", false),
	} {
		if a, ok := parseResponse(b, 7, UnclaimedBoxLabel); ok {
			t.Errorf("%s: got %v", name, a)
		}
	}
}

func FuzzAnswered(f *testing.F) {
	f.Add(buildDNSMessage(f, 7, "redhen-new.local.", true), uint16(7))
	f.Fuzz(func(t *testing.T, b []byte, id uint16) {
		if a, ok := parseResponse(b, id, UnclaimedBoxLabel); ok && !a.Is4() {
			t.Errorf("%v", a)
		}
	})
}

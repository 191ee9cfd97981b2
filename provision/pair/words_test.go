package pair

import (
	"bytes"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

func TestWordList_Has256DistinctEntries(t *testing.T) {
	texts, emojis := map[string]bool{}, map[string]bool{}
	for i := range 256 {
		w := verificationWordAt(byte(i))
		if w.Text == "" || w.Emoji == "" || w.Text != strings.ToLower(w.Text) || texts[w.Text] || emojis[w.Emoji] {
			t.Errorf("%d: %+v", i, w)
		}
		texts[w.Text], emojis[w.Emoji] = true, true
	}
}

// TestVerificationWords_Golden pins the verification words, because boxes that run different
// versions must display the same words.
func TestVerificationWords_Golden(t *testing.T) {
	key := deriveProofKey(ticket.Secret{1, 2, 3})
	got := fmt.Sprint(verificationWords(key, identtest.Key(1).BoxID(), identtest.Key(2).BoxID()))
	const want = "[🦗 cricket 🏆 trophy ⛲ fountain 🐖 pig]"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if other := fmt.Sprint(verificationWords(key, identtest.Key(1).BoxID(), identtest.Key(3).BoxID())); other == got {
		t.Error("another joiner has the same words")
	}
}

// bufferStream is an in-memory stream that reads back what was written to it.
type bufferStream struct{ bytes.Buffer }

func (*bufferStream) Close() error                     { return nil }
func (*bufferStream) CloseWrite() error                { return nil }
func (*bufferStream) Reset() error                     { return nil }
func (*bufferStream) SetDeadline(time.Time) error      { return nil }
func (*bufferStream) SetReadDeadline(time.Time) error  { return nil }
func (*bufferStream) SetWriteDeadline(time.Time) error { return nil }

func makeLongRoster(t testing.TB, length int) []roster.Change {
	key := identtest.Key(1)
	c := roster.NewRenameChange(roster.RenameBody{
		Circle: ident.CircleID(strings.Repeat("0", 32)), Box: key.BoxID(), NameRevision: 1, NewName: strings.Repeat("x", 64),
	}, key)
	chain := make([]roster.Change, length)
	for i := range chain {
		chain[i] = c
	}
	return chain
}

// TestWelcome_TransfersLongestRoster checks that a joining box receives the circle's whole
// membership log, even if the log is larger than one frame.
func TestWelcome_TransfersLongestRoster(t *testing.T) {
	var s bufferStream
	w := Welcome{RosterChanges: makeLongRoster(t, roster.MaxChainLength), ReplicaID: 3, OpaquePayload: []byte("x"), BoxAddrs: map[ident.BoxID][]netip.AddrPort{
		identtest.Key(1).BoxID(): {netip.MustParseAddrPort("1.2.3.4:5")},
	}}
	if err := writeWelcome(&s, w); err != nil {
		t.Fatal(err)
	}
	if s.Len() <= wire.MaxFrameSize/2 {
		t.Errorf("only %d bytes: proves nothing", s.Len())
	}
	r, err := readReply(&s, maxWelcomeFrameSize)
	if err != nil {
		t.Fatal(err)
	}
	got, err := readWelcome(&s, *r.Welcome)
	if err != nil || len(got.RosterChanges) != len(w.RosterChanges) || fmt.Sprint(got.BoxAddrs) != fmt.Sprint(w.BoxAddrs) || got.ReplicaID != 3 {
		t.Errorf("%d changes, %v, %v", len(got.RosterChanges), got.BoxAddrs, err)
	}
}

func FuzzReadWelcome(f *testing.F) {
	var s bufferStream
	writeWelcome(&s, Welcome{RosterChanges: makeLongRoster(f, 3), ReplicaID: 3, BoxAddrs: map[ident.BoxID][]netip.AddrPort{
		identtest.Key(1).BoxID(): {netip.MustParseAddrPort("1.2.3.4:5")},
	}})
	f.Add(s.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		s := &bufferStream{*bytes.NewBuffer(b)}
		r, err := readReply(s, maxWelcomeFrameSize)
		if err != nil || r.Welcome == nil {
			return
		}
		w, err := readWelcome(s, *r.Welcome)
		if err == nil && len(w.RosterChanges) != r.Welcome.RosterChangeCount {
			t.Error("a wrong number of changes was taken")
		}
	})
}

func FuzzApplication(f *testing.F) {
	f.Add(wire.MustMarshal(applicationMessage{SecretProof: []byte{1}, EncodedApplication: wire.MustMarshal(JoinApplication{BoxName: "x"}), EncodedAdmission: []byte{2}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var a applicationMessage
		var app JoinApplication
		if wire.Unmarshal(b, &a) == nil && wire.Unmarshal(a.EncodedApplication, &app) == nil {
			app.validate()
			a.encodeWithoutProof()
		}
		roster.Decode(a.EncodedAdmission)
	})
}

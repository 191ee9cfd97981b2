package syncguard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/space"
)

// fakeHouse is a fake ReadState, which reports the writes that a box has. Each write is one letter,
// and capital letters are uncommitted writes. The token with which a client records the writes that
// it has seen consists of these letters.
type fakeHouse struct {
	writes, lost string
	partitioned  bool
}

func (h *fakeHouse) Barrier(context.Context) error {
	if h.partitioned {
		return errors.New("alone")
	}
	return nil
}

func (h *fakeHouse) ReadToken(context.Context) (string, bool, error) {
	return "-" + h.writes, h.writes != strings.ToLower(h.writes), nil
}

func (h *fakeHouse) CheckReadToken(_ context.Context, token string) error {
	for _, write := range strings.ToLower(token[1:]) {
		if strings.ContainsRune(h.lost, write) {
			return syncguard.ErrTokenLost
		}
		if !strings.ContainsRune(strings.ToLower(h.writes), write) {
			return errors.New("behind")
		}
	}
	return nil
}

// syncClient is a sync client that keeps its cookies until it is restarted.
type syncClient struct {
	t     *testing.T
	agent string
	jar   *cookiejar.Jar
}

const desktopAgent = "Mozilla/5.0 (Linux) mirall/3.7.3"

func newSyncClient(t *testing.T, agent string) *syncClient {
	jar, _ := cookiejar.New(nil) // never fails
	return &syncClient{t, agent, jar}
}

// sendRequest has fn serve a request of the client. It returns a function that delivers the
// response to the client.
func (s *syncClient) sendRequest(h *fakeHouse, fn func(*syncguard.Guard) error) (deliver func() error) {
	r := httptest.NewRequest("GET", "http://hens.example/remote.php/dav", nil)
	r.Header.Set("User-Agent", s.agent)
	for _, c := range s.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	v := syncguard.NewGuard(w, r, "a1", h)
	err := fn(v)
	if err != nil {
		v.WriteHeader(http.StatusServiceUnavailable)
	}
	v.Write([]byte("answer"))
	return func() error {
		for _, c := range w.Result().Cookies() {
			if c.MaxAge > 0 || !c.Expires.IsZero() {
				s.t.Errorf("%s outlives the program: it could come back older than what that knows", c)
			}
		}
		s.jar.SetCookies(r.URL, w.Result().Cookies())
		return err
	}
}

// assertListing requests a directory listing from the house h and checks that the reported
// oc:data-fingerprint value is want. want is "no" if the listing must be refused.
func (s *syncClient) assertListing(h *fakeHouse, kind syncguard.ListingKind, want string) (got string) {
	s.t.Helper()
	err := s.sendRequest(h, func(v *syncguard.Guard) error {
		defer func() { got = v.DataFingerprint() }()
		return v.AdmitListing(kind)
	})()
	if errors.Is(err, space.ErrBoxBehindClient) {
		got = "no"
	}
	if !strings.HasPrefix(got, want) {
		s.t.Errorf("a list at %+v: %s, want %s", *h, got, want)
	}
	return got
}

func (s *syncClient) put(h *fakeHouse, write string) func() error {
	return s.sendRequest(h, func(v *syncguard.Guard) error {
		if h.writes += write; write == strings.ToLower(write) {
			return v.AcknowledgeWrite(2)
		}
		return v.AcknowledgeWrite(1)
	})
}

func TestGuard_PartitionedHouseServesCoveredClients(t *testing.T) {
	mill, oak := &fakeHouse{writes: "a"}, &fakeHouse{writes: "a"}
	p := newSyncClient(t, "rclone")
	p.assertListing(oak, syncguard.RegularListing, syncguard.DefaultFingerprint)
	mill.partitioned = true
	p.assertListing(mill, syncguard.RegularListing, syncguard.DefaultFingerprint)
	oak.writes = "ab"
	p.assertListing(oak, syncguard.RegularListing, syncguard.DefaultFingerprint)
	p.assertListing(mill, syncguard.RegularListing, "no")
	p.put(mill, "C")() // the client must still remember the earlier write "b" that it saw at the house oak
	p.assertListing(mill, syncguard.RegularListing, "no")
	p.assertListing(oak, syncguard.RegularListing, "no")
	oak.writes = "abc"
	p.assertListing(oak, syncguard.RegularListing, syncguard.DefaultFingerprint)
}

func TestGuard_PartitionedHouseRequiresEarlierListing(t *testing.T) {
	mill := &fakeHouse{partitioned: true}
	p := newSyncClient(t, "rclone")
	p.assertListing(mill, syncguard.RegularListing, "no")
	p.put(mill, "A")()
	p.assertListing(mill, syncguard.RegularListing, "no")
}

func TestGuard_LateResponseKeepsNewerToken(t *testing.T) {
	mill := &fakeHouse{}
	p := newSyncClient(t, "rclone")
	p.assertListing(mill, syncguard.RegularListing, syncguard.DefaultFingerprint)
	early, late := p.put(mill, "a"), p.put(mill, "b")
	late()
	early()
	p.assertListing(&fakeHouse{writes: "a", partitioned: true}, syncguard.RegularListing, "no")
	p.assertListing(mill, syncguard.RegularListing, syncguard.DefaultFingerprint)
	if n := len(p.jar.Cookies(httptest.NewRequest("GET", "http://hens.example/", nil).URL)); n != 2 {
		t.Errorf("%d cookies, want a state and one mark", n)
	}
}

func TestGuard_DropsLostTokens(t *testing.T) {
	p := newSyncClient(t, "DAVx5")
	p.put(&fakeHouse{partitioned: true}, "A")()
	p.assertListing(&fakeHouse{}, syncguard.RegularListing, "no")
	p.assertListing(&fakeHouse{lost: "a", partitioned: true}, syncguard.RegularListing, "no")
	p.assertListing(&fakeHouse{lost: "a"}, syncguard.RegularListing, syncguard.DefaultFingerprint)
}

func TestGuard_MissingWritesChangeDesktopFingerprint(t *testing.T) {
	for _, oak := range []*fakeHouse{{}, {lost: "a"}} {
		p := newSyncClient(t, desktopAgent)
		p.assertListing(&fakeHouse{writes: "A"}, syncguard.SyncRunStart, syncguard.DefaultFingerprint)
		p.assertListing(oak, syncguard.RegularListing, "no") // refused: the house lacks a write that the client has seen, and no new sync run has begun
		p.assertListing(oak, syncguard.ChangePoll, syncguard.DefaultFingerprint)
		p.assertListing(oak, syncguard.RegularListing, "no")
		first := p.assertListing(oak, syncguard.SyncRunStart, "lost")
		p.assertListing(oak, syncguard.RegularListing, first)
		p.assertListing(oak, syncguard.SyncRunStart, first) // the fingerprint stays the same, because the previous sync run may have been interrupted

		p.assertListing(&fakeHouse{writes: "B"}, syncguard.SyncRunStart, first)
		if second := p.assertListing(oak, syncguard.SyncRunStart, "lost"); second == first {
			t.Error("a second loss has the fingerprint of the first")
		}
	}
}

func TestGuard_SingleCopyWriteRequiresNewFingerprint(t *testing.T) {
	mill := &fakeHouse{}
	p := newSyncClient(t, desktopAgent)
	p.assertListing(mill, syncguard.SyncRunStart, syncguard.DefaultFingerprint)
	mill.partitioned = true
	p.assertListing(mill, syncguard.SyncRunStart, syncguard.DefaultFingerprint)
	for _, write := range []string{"A", "B"} {
		if err := p.put(mill, write)(); !errors.Is(err, space.ErrNotYetReplicated) {
			t.Errorf("under the usual fingerprint: %v", err)
		}
	}
	p.assertListing(mill, syncguard.SyncRunStart, "alone")
	if err := p.put(mill, "C")(); err != nil {
		t.Error(err)
	}
	newSyncClient(t, desktopAgent).assertListing(&fakeHouse{}, syncguard.SyncRunStart, syncguard.DefaultFingerprint) // a restarted client at another house

	*mill = fakeHouse{writes: "abcd"}
	p.assertListing(mill, syncguard.SyncRunStart, "alone") // the fingerprint stays "alone" (partitioned) until the client has applied others' changes
	mill.writes += "e"
	p.assertListing(mill, syncguard.SyncRunStart, "alone")
	p.assertListing(mill, syncguard.SyncRunStart, syncguard.DefaultFingerprint)
}

func TestGuard_AcknowledgesWritesInSingleHouseCircle(t *testing.T) {
	if err := newSyncClient(t, desktopAgent).sendRequest(&fakeHouse{writes: "a"}, func(v *syncguard.Guard) error { return v.AcknowledgeWrite(1) })(); err != nil {
		t.Error(err)
	}
}

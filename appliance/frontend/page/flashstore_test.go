package page

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestFlashStore_ChecksOwnerTypeExpiryAndLimit(t *testing.T) {
	now := time.UnixMilli(1_790_000_000_000)
	s := NewFlashStore(func() time.Time { return now })
	id := s.Put("ada", "a secret", time.Minute)
	if got, ok := GetFlash[string](s, "ada", id); !ok || got != "a secret" {
		t.Errorf("%q, %v", got, ok)
	}
	if _, ok := GetFlash[string](s, "ben", id); ok {
		t.Error("somebody else's")
	}
	if _, ok := GetFlash[int](s, "ada", id); ok {
		t.Error("as something else")
	}
	now = now.Add(2 * time.Minute)
	if _, ok := GetFlash[string](s, "ada", id); ok {
		t.Error("too late")
	}
	for range 2 * MaxFlashItems {
		s.Put("ada", 1, time.Minute)
	}
	if len(s.items) != MaxFlashItems {
		t.Errorf("%d things", len(s.items))
	}
}

func TestRedirectFlash_PutsTheMessageInTheQuery(t *testing.T) {
	for to, want := range map[string]string{"/me": "/me?m=ID", "/me?a=1#apps": "/me?a=1&m=ID#apps", "/me#why?": "/me?m=ID#why?"} {
		w, store := httptest.NewRecorder(), NewFlashStore(time.Now)
		q := &Request{Renderer: &Renderer{}, W: w, R: httptest.NewRequest("GET", "/", nil)}
		q.FlashStore = store
		q.RedirectFlash(to, Flash{Text: "Saved."})
		if got := strings.Replace(w.Header().Get("Location"), store.idsOldestFirst[0], "ID", 1); got != want {
			t.Errorf("the redirect to %s leads to %s, want %s", to, got, want)
		}
	}
}

package web

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"redhen/appliance/files/space"
)

// checkFitsTerabyte is a free space check that rejects any size above one terabyte.
func checkFitsTerabyte(_ context.Context, size int64) error {
	if size > 1e12 {
		return space.ErrFull
	}
	return nil
}

func TestUpload_RejectedEarlyWithoutFreeSpace(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	b.PostForm("/upload/ada/film?size=2000000000000").WantStatus(http.StatusInsufficientStorage).WantNo(`"again"`)
	fs := space.New(space.Config{Store: w.spaceStore("ada"), CheckFreeSpace: checkFitsTerabyte})
	for announced, expected := range map[int64]int64{2e12: 0, -1: 2e12} {
		if _, err := fs.Put(t.Context(), "/film", space.WithSizeHint(http.NoBody, expected), space.PutOptions{Size: announced}); !errors.Is(err, space.ErrFull) {
			t.Errorf("by a program, with length %d: %v", announced, err)
		}
	}
	r := httptest.NewRequest("POST", "/files/ada?do=upload", nil)
	r.Header.Set("Content-Type", "multipart/form-data; boundary=x")
	r.Header.Set("Origin", "http://"+b.Host)
	r.ContentLength = 2e12
	b.Send(r).WantHTML("There isn’t enough space.")
}

func TestBoxSettings_WarnAboutLastCopy(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	b.Get("/box").WantHTML("@box.people.beside|house=Oak Street")
	res := b.PostForm("/box", "given", "")
	res.WantHTML("@fault.last-copy.what.away|house=Oak Street|spaces=Ben Carter’s files", "@space.refused.one|houses=Mill Lane", "@box.done.last")
	b.Get("/box").WantHTML("@box.people.last|house=Oak Street")
}

func TestQuota_StoredButUnconfirmedAtLevelOne(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.PostForm("/box", "hold", "ben", "given", "2", "confirm", "yes")
	b.PostForm("/box/room").WantHTML("@quota.waits.some")
	if settings, err := w.BoxSettings(); err != nil || settings.CircleQuota != 2e9 || settings.IsQuotaConfirmed {
		t.Errorf("%+v, %v", settings, err)
	}
}

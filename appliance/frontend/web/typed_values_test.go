package web

import (
	"net/http"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

func TestBoxSettings_ReadSizesInThePageLanguage(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	for _, c := range []struct {
		lang, typed, shown string
		bytes              int64
	}{
		{"en", "1,000", "1000", 1e12}, {"en", "2\u00a0TB", "2000", 2e12}, {"en", "1.125", "1.125", 1125e6},
		{"de", "1.500", "1500", 15e11}, {"de", "1125 MB", "1,125", 1125e6}, {"de", "1,125", "1,125", 1125e6},
	} {
		b.Header = http.Header{"Accept-Language": {c.lang}}
		b.PostForm("/box", "hold", "ben", "given", c.typed).WantHTML(`value="` + c.shown + `"`)
		if settings, err := w.BoxSettings(); err != nil || settings.CircleQuota != c.bytes {
			t.Errorf("%q in %s: %d bytes, %v", c.typed, c.lang, settings.CircleQuota, err)
		}
	}
	b.Header = http.Header{"Accept-Language": {"en"}}
	b.PostForm("/box", "given", "1.000", "upload", "2 MB/s").WantStatus(http.StatusUnprocessableEntity).
		WantText("@input.ambiguous|text=1.000|fraction=1|whole=1000", "@input.speed-unit|text=2 MB/s")
	b.PostForm("/box", "upload", "1e12").WantText("@input.too-large|text=1e12")
	if settings, _ := w.BoxSettings(); settings.CircleQuota != 1125e6 {
		t.Errorf("a refused form stored %d bytes", settings.CircleQuota)
	}
}

func TestNames_RefusalExplainsBytes(t *testing.T) {
	long := strings.Repeat("я", 40)
	b := newTestEnv(t).newBrowser()
	b.PostForm("/claim", "circle", long, "house", "Mill Lane", "person", "Ada", "password", testPassword).WantText("@error.name-long").WantHTML(`id="e-circle"`)
	b.PostForm("/claim", "circle", "Hens", "house", strings.Repeat("я", 32), "person", long, "login", "ada", "password", testPassword).WantStatus(http.StatusOK)
	b.PostForm("/box/names", "house", long).WantText("@error.name-long")
}

func TestInvitation_WorksAtALaggingBox(t *testing.T) {
	w, _ := newSingleBoxEnv(t)
	ada, err := w.Account("ada")
	if err != nil {
		t.Fatal(err)
	}
	behind, ahead := circlestatetest.New(testBoxKey(1)), circlestatetest.New(testBoxKey(1))
	behind.CopyStateFrom(w.node.Node)
	inv, err := w.InviteUser(t.Context(), ada.ID, "", "Clara")
	if err != nil {
		t.Fatal(err)
	}
	ahead.CopyStateFrom(w.node.Node)
	w.node.CopyStateFrom(behind)
	w.node.catchUp = func() { w.node.CopyStateFrom(ahead) }
	w.newBrowser().Get("/welcome/" + inv.Code).WantStatus(http.StatusOK).WantHTML(`value="Clara"`)
}

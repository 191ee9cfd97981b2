//go:build night

package browser

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"redhen/appliance/frontend/api"
)

// TestHabitsOfTheDesk: people drop whole folders, and never close a tab.
func TestHabitsOfTheDesk(t *testing.T) {
	box := newHouse(t, t.TempDir(), "mill")
	if err := box.Found(t.Context(), api.Found{Circle: "Riverside", House: "Mill Lane", Box: "mill", Keeper: api.Keeper{Login: "anna", Password: annas}}); err != nil {
		t.Fatal(err)
	}
	p := newPhone(t, "Anna", "")
	p.logsIn(box, "anna", annas)
	p.screen(true)
	p.dropsAFolder(box)
	for range 8 { // a browser has six connections for all of them
		ctx, end := chromedp.NewContext(p.ctx)
		defer end()
		if err := chromedp.Do(ctx); err != nil {
			t.Fatal(err)
		}
		tab := &phone{t: t, ctx: ctx, name: p.name}
		tab.open(box.URL() + "/")
		tab.sees("Is everything safe?")
	}
}

// dropsAFolder drags one from the disk onto the page: all that is in it arrives.
func (p *phone) dropsAFolder(at *house) {
	p.t.Helper()
	dir := filepath.Join(p.t.TempDir(), "Holiday")
	if err := os.CopyFS(dir, fstest.MapFS{"a.txt": {}, "Sea #1/Möwe 100%.txt": {Data: []byte("gull")}, "Later": {Mode: os.ModeDir}}); err != nil {
		p.t.Fatal(err)
	}
	p.open(at.URL() + "/files")
	p.sees("Nothing is here yet")
	data := &input.DragData{Items: []*input.DragDataItem{}, Files: []string{dir}, DragOperationsMask: 1}
	for _, step := range []input.DispatchDragEventParams{{Type: "dragEnter"}, {Type: "dragOver"}, {Type: "drop"}} {
		step.X, step.Y, step.Data = 400, 300, data
		call(p, "drag a folder", input.DispatchDragEvent, step)
	}
	p.sees("2 files are here.")
	p.open(at.URL() + "/files/anna/Holiday")
	p.sees("a.txt", "Sea #1", "Later")
	if got := p.fetches(at, "/get/anna/Holiday/Sea%20%231/M%C3%B6we%20100%25.txt"); string(got) != "gull" {
		p.t.Errorf("in the inner folder: %q", got)
	}
}

// TestGermanAndLongNames: longer words fit a phone, too; and a mistake is in sight.
func TestGermanAndLongNames(t *testing.T) {
	dir := t.TempDir()
	mill, far := newHouse(t, dir, "mill"), newHouse(t, dir, "far")
	p := newPhone(t, "Käthe", "")
	call(p, "speak German", emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: value[string](p, "navigator.userAgent"), AcceptLanguage: "de-AT"})
	p.open(mill.URL() + "/claim")
	p.fill("circle", "Schrebergartenvereinsgemeinschaft", "house", "Obermühlenhammerwerkstraße 12", "person", "Käthe Weiß", "password", "kurz")
	p.tap("Beginnen")
	p.sees("leicht zu erraten")
	p.settle()
	if !value[bool](p, `(r => document.activeElement.name == "password" && r.top > 0 && r.bottom < innerHeight)(document.getElementById("e-password").getBoundingClientRect())`) {
		t.Error("the reason is out of sight, or its field has no focus")
	}
	p.look("de-claim-wrong")
	p.fill("password", annas)
	p.tap("Beginnen")
	p.sees("Willkommen, Käthe Weiß")
	p.visits(mill.URL(), "de-forgot", "/forgot", "Passwort vergessen?")
	ticket, err := mill.InviteBox(t.Context(), api.BoxInvite{Waived: true})
	if err != nil {
		t.Fatal(err)
	}
	join := api.Join{Ticket: ticket.Text, House: "Дом бабушки у широкой реки", Box: "far", Keeper: api.Keeper{Login: "ben", Password: bens}}
	if err := far.Join(t.Context(), join, func(api.Step) {}); err != nil {
		t.Fatal(err)
	}
	p.visits(mill.URL(), "de-home", "/", "In 2 Häusern gesichert.")
	p.visits(mill.URL(), "de-circle", "/circle", "Häuser")
	p.visits(mill.URL(), "de-me", "/me", "Sprache")
	p.open(mill.URL() + "/files")
	p.sends(drawPictures(t, 3))
	p.sees("3 Dateien sind da.")
	p.tap("Neuer Ordner")
	p.fill("folder", "2023/24")
	p.tap("Anlegen")
	p.sees("So kann hier keine Datei heißen.")
	p.look("de-files-wrong")
}

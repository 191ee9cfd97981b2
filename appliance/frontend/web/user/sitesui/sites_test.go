//go:build !race || long

package sitesui_test

import (
	"bytes"
	"image/jpeg"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/media/heif/heiftest"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
)

// TestASiteFromBeginningToEnd has many rules in one world, for whole boxes are dear. Each step begins where the last has ended.
func TestASiteFromBeginningToEnd(t *testing.T) {
	inCircle(t, func(c circle) {
		for _, step := range []func(circle){
			aStarterIsUpAtOnce, audiencesHold, aDraftIsPublishedAndUndone, nothingTypedIsLost, aPictureLosesItsPlace, pagesComeAndGo,
			dropsArePublished, aFolderStaysPrivate, keepersSwitchOff, anEndIsUndone, keepersAreAsked, aHouseAloneSaysWhatWaits,
		} {
			step(c)
			c.heard()
		}
	})
}

const (
	eggs  = "/site/eggs-b-more-b"
	seen  = "/~eggs-b-more-b/"
	front = eggs + "/edit?file=index.md"
)

func aStarterIsUpAtOnce(c circle) {
	c.ada.get("/files").has("New site")
	key := c.ada.get("/sites/new").field("key")
	c.ada.post("/sites/new", "key", key, "title", " ", "starter", "empty").has("Please type a name")
	for range 2 {
		if p := c.ada.post("/sites/new", "key", key, "title", "Eggs <b>&more</b>", "starter", "empty").has("Your site is up.", "The circle sees it.").lacks("<b>", `value="undo"`); p.Path != eggs {
			c.t.Fatalf("the site is at %s", p.Path)
		}
	}
	c.heard()
	c.bert.get("/").has("Sites of the circle", "Eggs <b>&more</b>")
	c.bert.get("/files/bert?q=egg").has("Eggs <b>")
	c.bert.get("/sites?q=hens").lacks("Eggs")
	if p := c.bert.get(eggs).has("Eggs"); !strings.HasPrefix(p.Path, seen) {
		c.t.Errorf("who does not make it is led to %s", p.Path)
	}
	for _, path := range []string{front, eggs + "/more", eggs + "/who", eggs + "/pages", "/files/eggs-b-more-b", "/zip/eggs-b-more-b/"} {
		if p := c.bert.get(path); p.Status != http.StatusNotFound {
			c.t.Errorf("who does not make it gets %d at %s", p.Status, path)
		}
	}
	c.Until("three houses are told of", time.Minute, func() bool { return strings.Contains(c.ada.get(eggs).read(), "is in 3 houses") })
}

func audiencesHold(c circle) {
	stranger := c.at(1, "")
	showTo := func(who string) answer { defer c.heard(); return c.ada.post(eggs+"/who", "for", who) }
	stranger.get(seen).lacks("Eggs")
	c.ada.get(eggs).has("the whole world can read it", "only people on the Wi-Fi", "Get a name in the world")
	showTo("all").has("Everybody may read it.", "only people on the Wi-Fi")
	stranger.get(seen).has("Eggs")

	who := showTo("link")
	link := who.find(`class="mono">http://localhost([^<]*)`)
	stranger.get(seen).lacks("Eggs")
	stranger.get(link).has("Eggs")
	next := c.ada.post(eggs+"/link", "seen", who.field("seen")).find(`class="mono">http://localhost([^<]*)`)
	c.ada.post(eggs+"/link", "seen", who.field("seen"))
	c.heard()
	stranger.get(link).lacks("Eggs")
	stranger.get(next).has("Eggs")

	showTo("makers").has("Only its makers see it.")
	for _, path := range []string{"/", "/sites", "/files/bert?q=egg", "/box/sites", eggs} {
		c.bert.get(path).lacks("Eggs")
	}
	showTo("circle")
}

// writes saves a page as somebody who has just opened it.
func (p person) writes(at, text string, more ...string) answer {
	p.t.Helper()
	return p.send(at, append([]string{"base", p.get(at).field("base"), "text", text}, more...)...)
}

func aDraftIsPublishedAndUndone(c circle) {
	c.ada.writes(front, c.ada.get(front).typed()).lacks("visitors do not see yet")
	c.ada.writes(front, "# Eggs\r\n\r\nbrown", "what", "look").has("brown", "Only the draft.")
	c.ada.get(eggs).has("visitors do not see yet")
	c.bert.get(seen).lacks("brown")
	c.ada.post(eggs, "what", "publish")
	mark := c.ada.post(eggs, "what", "publish").has("It is published.").field("seen")
	c.heard()
	c.bert.get(seen).has("brown").lacks("/site/")
	if gone, _, err := c.files("eggs-b-more-b").Removed(c.t.Context(), "", 10); len(gone) > 0 || err != nil {
		c.t.Errorf("among the removed: %+v, %v", gone, err)
	}
	for range 2 {
		c.ada.post(eggs, "what", "undo", "seen", mark).has("the version before", "is the draft now").lacks(`value="undo"`)
		c.ada.get(seen).lacks("brown")
	}
	c.ada.writes(front, c.ada.get(front).typed()+" and speckled")
	mark = c.ada.post(eggs, "what", "publish").field("seen")
	c.ada.get(seen).has("brown and speckled")
	c.ada.post(eggs, "what", "undo", "seen", mark)
	mark = c.ada.post(eggs, "what", "discard").field("seen")
	mark = c.ada.post(eggs, "what", "undo", "seen", mark).lacks("visitors do not see yet").field("seen")
	c.ada.get(seen).has("speckled")
	c.ada.post(eggs, "what", "undo", "seen", mark).lacks("visitors do not see yet")
	c.ada.writes(front, "white")
	c.ada.post(eggs, "what", "discard").has("The draft is discarded.")
	c.ada.get(front).lacks("white")
}

// files are those of a site of Ada's.
func (c circle) files(name string) *space.FS {
	c.t.Helper()
	fs, err := c.ada.At.Sites().View(ident.AccountID(c.ada.id), name)
	if err != nil {
		c.t.Fatal(err)
	}
	return fs
}

func nothingTypedIsLost(c circle) {
	c.ada.post(eggs+"/more", "what", "add", "who", c.bert.id).has("is one of its makers now")
	c.heard()
	const mine = "\n</textarea> of Ada\n"
	kept := func(p answer, says string) answer {
		c.t.Helper()
		if got := p.has(says).typed(); got != mine {
			c.t.Fatalf("the editor has %q", got)
		}
		return p
	}
	base := c.ada.get(front).field("base")
	c.bert.writes(front, "of Bert")
	c.heard()
	clash := kept(c.ada.send(front, "base", base, "text", mine), "Somebody changed this page").has("of Bert")
	kept(c.at(0, "").send(front, "base", base, "text", mine), "no longer logged in").lacks("of Bert", "Eggs")
	kept(c.carl.send(front, "base", base, "text", mine), "no longer one of its makers").lacks("of Bert")
	c.ada.get(front).has("of Bert")
	for range 2 {
		c.ada.send(front, "base", clash.field("base"), "text", mine).has("It is saved")
	}
	kept(c.ada.get(front), "First page")
	long := strings.Repeat("egg ", 260_000)
	if p := c.ada.writes(front, long); !strings.Contains(p.Body, "is longer than 1.0 MB") || !strings.Contains(p.Body, long) {
		c.t.Error("a text that is too long is taken, or cut")
	}
}

func aPictureLosesItsPlace(c circle) {
	photo := string(phototest.Photo{Width: 1800, Height: 60, Turn: 6, When: time.Now()}.JPEG())
	base := c.ada.get(front).field("base")
	var p answer
	for range 2 {
		p = c.ada.send(front, "base", base, "at", "1", "text", "above\nbelow", "what", "picture", "picture=IMG_1.jpg", photo).has("The picture is in")
	}
	file := p.find(`(?s)>\nabove\n\n!\[A picture\]\((pictures/\w+\.jpg)\)\n\nbelow\n</textarea>`)
	small := []byte(c.ada.get("/get/eggs-b-more-b/next/" + file).Body)
	if size, err := jpeg.DecodeConfig(bytes.NewReader(small)); err != nil || size.Height != 1600 || bytes.Contains(small, []byte("Exif")) {
		c.t.Errorf("the picture is %d by %d, or has what the camera noted: %v", size.Width, size.Height, err)
	}
	if got := c.ada.writes(front, "![Painted](picture.svg)\n\nbelow", "picture=IMG_1.jpg", photo).typed(); got != "![A picture]("+file+")\n\nbelow\n" {
		c.t.Errorf("the starter's picture stays: %q", got)
	}
	if thumbnail.Can("a.heic", 1) { // a build may leave that out
		c.ada.writes(front, "", "picture=IMG_2.HEIC", string(heiftest.Still{Width: 128, Height: 96}.Bytes())).has("The picture is in")
	}
	if got := c.ada.writes(front, "still here", "picture=hen.jpg", "no picture").has("That is no picture").typed(); got != "still here" {
		c.t.Errorf("the editor has %q", got)
	}
}

func pagesComeAndGo(c circle) {
	begin := func(query string) string {
		p := c.ada.get(eggs + "/edit?" + query)
		at := p.find(`class="editor[^>]* action="([^"]*)"`)
		c.ada.send(at, "base", p.field("base"), "text", p.typed()+"news of today").has("It is saved")
		return at
	}
	for _, want := range []string{"uber-uns.md", "uber-uns-2.md"} {
		if at := begin("heading=%C3%9Cber+uns"); !strings.HasSuffix(at, "="+want) {
			c.t.Errorf("a new page is at %s, want %s", at, want)
		}
	}
	begin("heading=Chicks&news=yes")
	news := "news/" + time.Now().Format(time.DateOnly) + "-chicks"
	removed := c.ada.post(eggs+"/pages", "file", news+".md").has("is out of the draft")
	c.ada.get(eggs+"/pages").has("First page", "uber-uns-2").lacks("chicks")
	for range 2 {
		c.ada.post(eggs+"/back", "node", removed.field("node"), "draft", removed.field("draft")).has(news)
	}
	c.ada.post(eggs+"/pages", "file", "uber-uns.md")
	c.ada.post(eggs, "what", "publish")
	c.ada.get(seen + news).has("news of today")
	c.ada.get(seen + "uber-uns").lacks("news of today")
	if p := c.ada.writes(front, "x").Status; p != http.StatusOK || c.ada.send(eggs+"/edit?file=../public/index.md", "text", "x").Status != http.StatusBadRequest {
		c.t.Error("a file outside the draft is written")
	}
	c.ada.post(eggs, "what", "discard")
}

func dropsArePublished(c circle) {
	const choir = "/site/choir"
	c.ada.send("/sites/drop", "key", "k", "files=", "").has("No file came.")
	c.ada.send("/sites/drop", "key", "k", "files=Choir.zip", "no zip").has("not a ZIP", "Nothing is in it yet.")
	c.ada.send("/sites/drop", "key", "k", "files=Choir/INDEX.HTM", "\xff\xfes\x00\xe4\x00n\x00g\x00", "files=Choir/sub/a.txt", "alto", "files=Choir/.git/config", "x").has("Your site is up.", ".git")
	c.ada.get("/~choir/sub/a.txt").has("alto")
	if got := c.ada.get(choir + "/edit?file=INDEX.HTM").typed(); got != "säng" {
		c.t.Errorf("a page in UTF-16 is edited as %q", got)
	}
	c.ada.send(choir+"/drop", "files=v2.zip", zipOf("v2/index.html", "<p>second")).has("It is published.", "Undo")
	body, kind := form("files=v3/index.html", "<p>third", "files=v3/b.html", strings.Repeat("b", 9000))
	for _, cut := range []int{4000, bytes.Index(body, []byte("b.html"))} {
		answer{c.ada.Do(http.MethodPost, choir+"/drop", bytes.NewReader(body[:cut]), "Content-Type", kind), c.t}.lacks("It is published.")
		c.ada.get("/~choir/").has("second")
	}
	c.ada.send("/sites/drop", "title", "Choir again", "files=choir.zip", c.ada.get("/zip/choir/").Body).has("Your site is up.")
	c.ada.get("/~choir-again/").has("second")
}

func aFolderStaysPrivate(c circle) {
	own, err := c.ada.At.Files(c.t.Context(), "ada")
	if err == nil {
		_, err = own.Mkdir(c.t.Context(), "/Shop", space.WriteOptions{})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.ada.get("/sites/new?folder=/Shop").has("This folder has no pages")
	c.ada.At.Write("ada", "/Shop/index.md", []byte("open"))
	c.ada.get("/sites/new?folder=/Shop").lacks("no pages")
	ask := c.ada.get("/files/ada").find(`href="(/sites/new\?folder=[^"]*)"`)
	c.ada.post("/sites/new", "key", c.ada.get(ask).field("key"), "title", "Shop", "folder", "/Shop").has("a copy of your folder “Shop”")
	c.ada.At.Write("ada", "/Shop/index.md", []byte("closed"))
	c.ada.get("/~shop/").has("open")
	c.ada.get(ask).has("“Shop” was made of this folder.")
	c.ada.post("/site/shop/more", "what", "add", "who", c.bert.id)
	c.heard()
	c.bert.get("/site/shop").lacks("Publish again")
	c.bert.post("/site/shop", "what", "again")
	c.ada.get("/~shop/").has("open")
	c.ada.post("/site/shop", "what", "again").has("It is published.")
	c.ada.get("/~shop/").has("closed")
	if p := c.ada.post("/sites/new", "title", "All", "folder", "/"); p.Status != http.StatusNotFound {
		c.t.Errorf("all of somebody's files become a site: %d", p.Status)
	}
}

func keepersSwitchOff(c circle) {
	c.at(2, "bert").post("/box/sites", "site", "shop", "what", "off")
	c.carl.get("/~shop/").has("closed")
	for range 2 {
		c.carl.post("/box/sites", "site", "shop", "what", "off").has("no longer shows “Shop”")
	}
	c.heard()
	c.carl.get("/~shop/").lacks("closed")
	c.bert.get("/~shop/").has("closed")
	c.ada.get("/site/shop").has("It is switched off at", "carl street")
	c.carl.post("/box/sites", "site", "shop", "what", "on")
	c.carl.get("/~shop/").has("closed")
}

func anEndIsUndone(c circle) {
	const more = "/site/shop/more"
	c.ada.post(more, "what", "rename", "title", "Farm shop").has("Farm shop")
	c.ada.post(more, "what", "domain", "domain", "www.eggs.example").has("the circle has none yet")
	for range 2 {
		c.ada.post(more, "what", "end").has("“Farm shop” is ended.", "It can come back until")
	}
	c.ada.get("/~shop/").lacks("closed")
	for range 2 {
		c.ada.post("/sites/back", "site", "shop").has("is back, as it was")
	}
	c.ada.post(more, "what", "leave").has("You have left")
	c.heard()
	c.bert.post(more, "what", "leave").has("You are its only maker.")
	c.bert.post(eggs+"/more", "what", "out", "who", c.ada.id)
	c.ada.post(eggs+"/more", "what", "out", "who", c.bert.id).has("no longer one of its makers")
}

func keepersAreAsked(c circle) {
	c.ada.At.AddAccount("dora")
	dora := c.at(0, "dora")
	dora.send("/sites/drop", "files=Dances/index.md", "waltz").has("Your site is up.")
	c.ada.get("/circle/end?who=dora").has("Sites stay up.", "who takes over “Dances”")
	dora.post("/sites/left", "site", "dances", "heir", dora.id).has("Ask somebody who keeps a box")
	c.ada.post("/circle/end", "who", "dora", "login-name", "dora", "password", appliancetest.Password("ada")).has("is ended")
	c.heard()
	c.bert.get("/").has("A site has no maker left")
	c.bert.get("/~dances/").has("waltz")
	c.bert.post("/sites/left", "site", "dances", "what", "give", "heir", c.carl.id).has("“Dances” belongs to")
	c.heard()
	c.ada.post("/sites/left", "site", "dances", "what", "end").has("answered already")
	c.carl.get("/site/dances").has("Edit")
	c.bert.get("/").lacks("no maker left")
}

func aHouseAloneSaysWhatWaits(c circle) {
	c.AwaitComplete(3, 5*time.Minute)
	c.bert.At.Stop()
	c.carl.At.Stop()
	c.Until("the house is alone", 2*time.Minute, c.ada.At.Node().Apart)
	const waits = "Too few houses are in reach"
	c.ada.writes(front, "alone").has("It is saved", "Kept in one house", waits)
	c.ada.post(eggs, "what", "publish").has("Publishing needs the other houses", "visitors do not see yet")
	c.ada.post(eggs+"/who", "for", "all").has("That has to wait.", waits)
	c.ada.post("/sites/new", "title", "Hens", "starter", "empty").has(waits).find(`name="title" value="(Hens)"`)
	c.ada.get(seen).has("still here")
}

//go:build night

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/cmd/redhen/demo/poster"
	"redhen/provision/testtier"
)

// TestAnAlbumAtTwoHouses: Anna shows Ben some photos, both give a heart and comment, and her house burns.
func TestAnAlbumAtTwoHouses(t *testing.T) { albumStory(t, false) }

// TestAnAlbumWithoutScripts is the same story in browsers that run no script.
func TestAnAlbumWithoutScripts(t *testing.T) { albumStory(t, true) }

func BenchmarkAlbum(b *testing.B) { albumStory(b, false) }

func albumStory(t testing.TB, plain bool) {
	anna, ben, mill, oak := annaAndBen(t, plain)
	anna.open(mill.URL() + "/photos")
	pictures := paintPosters(t, 7)
	anna.addsPhotos(pictures[:5])
	ben.logsIn(oak, "ben", bens)
	ben.open(oak.URL() + "/albums")
	ben.sees("No albums yet")

	anna.showsAlbum(ben)
	ben.look("albums")
	ben.open(oak.URL() + "/")
	ben.sees("Somebody showed you", "Belongs to Anna Brown")
	ben.look("home-album")
	ben.tap("Summer by the sea")
	ben.sees("With Anna Brown", "1 photo")
	album := value[string](ben, "location.pathname")

	anna.tap("From my photos")
	anna.sees("Tick those")
	anna.look("album-mine")
	value[bool](anna, `document.querySelectorAll(".ticks input").forEach((box) => box.click()), true`)
	anna.tap("Put them in")
	ben.sees("5 photos")
	ben.addsPhotos(pictures[5:])
	anna.sees("7 photos")

	anna.speaks("Write a comment", "Our hen, at last!")
	ben.speaks("1 comment", "What a fine bird.\nDoes she lay?")
	ben.sees("Hearts from Anna Brown and Ben Carter", "Our hen, at last!", "Does she lay?")
	ben.look("album-talk")
	if !plain {
		anna.sees("Hearts from Anna Brown and Ben Carter", "Does she lay?")
	}
	anna.open(mill.URL() + album + "/people")
	anna.look("album-people")
	anna.open(mill.URL() + "/files" + strings.TrimPrefix(album, "/albums"))
	anna.look("album-list")
	anna.open(mill.URL() + "/circle")
	anna.sees("Albums of Anna Brown: complete in 2 houses")

	t.Log("Anna's house burns")
	anna.open("about:blank")
	mill.burn(t)
	ben.open(oak.URL() + album)
	ben.sees("7 photos")
	ben.look("album")
	for _, path := range pictures {
		want, err := os.ReadFile(path)
		if got := ben.fetches(oak, "/get"+strings.TrimPrefix(album, "/albums")+"/"+filepath.Base(path)); err != nil || string(got) != string(want) {
			t.Errorf("%s is not whole: %v", path, err)
		}
	}
	ben.opensFirst()
	ben.sees("Hearts from Anna Brown and Ben Carter", "2 comments")
	ben.look("album-photo")
	ben.reachesTheMenu()
	ben.tap("2 comments")
	ben.sees("Our hen, at last!", "Does she lay?")
	ben.tap("Close the comments")
	ben.comesTo("the comments close", `!document.querySelector(".talk[open]")`)
}

// showsAlbum makes an album of the newest photo for a friend, who is looking at their albums.
func (p *phone) showsAlbum(friend *phone) {
	p.t.Helper()
	if p.noJS {
		p.opensFirst()
		p.open(value[string](p, `document.querySelector(".stage > header > a[title='Show it to somebody']").href`))
	} else {
		p.tap("Choose several")
		value[bool](p, `document.querySelector(".shots a").click(), true`)
		p.tap("Show it to somebody")
	}
	p.sees("Who sees it?", "keepers can read")
	p.fill("title", "Summer by the sea")
	p.tap("Ben Carter")
	p.look("show")
	begun := time.Now()
	value[bool](p, `document.querySelector("main form .act button").click(), true`)
	if friend.noJS {
		p.sees("is made")
		friend.tap("Look again")
	}
	friend.sees("Summer by the sea")
	testtier.Limit(p.t, "album at a friend", time.Since(begun), 2*time.Second)
	p.sees("is made", "1 photo")
}

// reachesTheMenu opens the menu of a photo, sees that a finger hits each of its entries, and closes it.
func (p *phone) reachesTheMenu() {
	p.t.Helper()
	p.tap("More about this photo")
	p.sees("Download the original", "Keep it")
	p.look("album-menu")
	covered := value[string](p, `[...document.querySelectorAll(".about .ways > *")].filter((way) => {
		const at = way.getBoundingClientRect();
		return !way.contains(document.elementFromPoint(at.x + at.width / 2, at.y + at.height / 2));
	}).map((way) => way.innerText).join(", ")`)
	if covered != "" {
		p.t.Errorf("a finger does not reach: %s", covered)
	}
	p.tap("More about this photo")
}

func (p *phone) opensFirst() {
	p.t.Helper()
	p.open(value[string](p, `document.querySelector(".shots a").href`))
}

// speaks gives the first photo of the page a heart and a comment.
func (p *phone) speaks(below, text string) {
	p.t.Helper()
	p.opensFirst()
	p.tap("Give it a heart")
	p.sees(p.name + " ")
	p.tap(below)
	p.fill("comment", text)
	p.tap("Send")
	p.sees(text)
}

// paintPosters writes the first photos of the demo.
func paintPosters(t testing.TB, n int) (paths []string) {
	dir := t.TempDir()
	for _, p := range poster.Album(time.Now())[:n] {
		paths = append(paths, filepath.Join(dir, p.Name()))
		if err := os.WriteFile(paths[len(paths)-1], p.JPEG(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

// annaAndBen has Anna and Ben make a circle on their phones; plain ones run no script.
func annaAndBen(t testing.TB, plain bool) (anna, ben *phone, mill, oak *house) {
	dir := t.TempDir()
	mill, oak = newHouse(t, dir, "mill"), newHouse(t, dir, "oak")
	anna, ben = newPhone(t, "Anna", mill.HTTP), newPhone(t, "Ben", oak.HTTP)
	for _, p := range []*phone{anna, ben} {
		for page := range strings.FieldsSeq("hello claim home-alone invite-box ticket join joining ticket-asked joined home login") {
			p.looked[page] = true // the first hour does
		}
		if plain {
			p.withoutJS()
		}
	}
	anna.claims(mill)
	anna.pairs(ben, oak)
	return anna, ben, mill, oak
}

//go:build e2e

package browser

import (
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/provision/testtier"
)

const (
	siteTitle  = "Fresh Eggs"
	sitePage   = "/site/fresh-eggs"
	siteItself = "/~fresh-eggs/"
)

// putsUpASite is the core of the story of a site, which the first hour has too: she makes one in three taps, her friend
// opens it at his house, a stranger after one more, and a change is published and undone. The friend is logged in there.
func (p *phone) putsUpASite(own *house, friend *phone, other *house) {
	p.t.Helper()
	begun := time.Now()
	defer func() { p.t.Logf("the core of a site's story: %v", time.Since(begun).Round(time.Millisecond)) }()
	friend.open(other.URL() + "/sites")
	friend.sees("No sites yet")
	p.open(own.URL() + "/files")
	p.makesASite(friend)
	p.look("site")

	if said := strangerReads(p, other); strings.Contains(said, siteTitle) {
		p.t.Error("a stranger reads a site that is for the circle")
	}
	p.sees("the whole world can read it", "only people on the Wi-Fi")
	p.tap("Everybody")
	p.sees("Everybody may read it.")
	p.waitsUntil("a stranger reads it", func() bool { return strings.Contains(strangerReads(p, other), siteTitle) })

	p.tap("Edit")
	p.sees("First page")
	p.fill("text", "# Fresh Eggs\n\nSix for two coins.")
	p.tap("Save")
	p.sees("changes that visitors do not see yet")
	p.publishesAndUndoes(other, "Six for two coins.")
}

// makesASite counts the taps and the seconds from "New site" until a friend has it open.
func (p *phone) makesASite(friend *phone) {
	p.t.Helper()
	taps, begun := 0, time.Now()
	tap := func(text string) { p.t.Helper(); taps++; p.tap(text) }
	tap("New site")
	p.sees("Touch what it should look like")
	taps++
	p.do("touch the field", chromedp.Click("#f-title", chromedp.NodeVisible))
	p.do("type the name", chromedp.KeyEvent(siteTitle+"\r")) // into whatever has the focus
	tap("One page")
	if friend.noJS {
		p.sees("Your site is up.")
	}
	friend.sees(siteTitle)
	p.sees("Your site is up.", "The circle sees it.")
	friend.tap(siteTitle)
	friend.sees(siteTitle, "Opening hours")
	p.t.Logf("from “New site” until it is open at another house: %d taps and a name", taps)
	testtier.Limit(p.t, "new site at a friend", time.Since(begun), 10*time.Second)
}

// publishesAndUndoes is seen by strangers at another house.
func (p *phone) publishesAndUndoes(other *house, text string) {
	p.t.Helper()
	read := func() bool { return strings.Contains(strangerReads(p, other), text) }
	if read() {
		p.t.Error("a stranger reads the draft")
	}
	p.tap("Publish")
	p.sees("It is published.")
	p.waitsUntil("it is published at the other house", read)
	p.tap("Undo")
	p.sees("the version before")
	p.waitsUntil("it is undone at the other house", func() bool { return !read() })
}

// strangerReads is the site's first page for somebody without a cookie.
func strangerReads(p *phone, at *house) string {
	p.t.Helper()
	res, err := http.Get(at.URL() + siteItself)
	if err != nil {
		p.t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(b)
}

func (p *phone) waitsUntil(what string, is func() bool) {
	p.t.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			p.fail("waits until " + what)
		}
	}
}

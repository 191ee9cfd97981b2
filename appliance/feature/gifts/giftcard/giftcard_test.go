package giftcard

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/board/wifi/hotspot"
	"redhen/provision/pair/qr"
)

func sampleCard() Card {
	return Card{
		HouseName: "Mill Lane", CircleName: "Hens", GiverName: "Anna", ClaimCode: "ABCD-2345", PlugInDeadline: time.Date(2026, 12, 24, 18, 0, 0, 0, time.UTC),
	}
}

func mustRender(t *testing.T, c Card) string {
	t.Helper()
	b, err := RenderHTML(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestRenderHTML_ContainsAllInstructions(t *testing.T) {
	got := mustRender(t, sampleCard())
	for _, want := range []string{
		"A box for Mill Lane", "circle Hens", "gift from Anna", "ABCD-2345", "network cable", "Let Anna know that you’ve plugged in the box",
		"before 24 December 2026", BoxURL, "1. Plug it in", "2. Wait", "3. Set it up",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the card lacks %q", want)
		}
	}
	if n := strings.Count(got, "<svg"); n != 4 {
		t.Errorf("%d pictures, want three and the code to scan", n)
	}
	c := sampleCard()
	c.GiverName, c.WifiName, c.IsPreApproved = "", "Attic <b>", true
	got = mustRender(t, c)
	if !strings.Contains(got, "joins the Wi-Fi network Attic &lt;b&gt; automatically") || pagetest.Contains(got, "@card.wait.tell~approve") || pagetest.Contains(got, "@card.circle.from") {
		t.Error("a card with Wi-Fi, without a giver")
	}
}

// A card that is made from a ticket alone names neither the circle nor an expiry date, because both
// are unknown.
func TestRenderHTML_OmitsUnknownFields(t *testing.T) {
	got := mustRender(t, Card{HouseName: "Mill Lane", ClaimCode: "ABCD-2345"})
	if !strings.Contains(got, "A box for Mill Lane") || pagetest.Contains(got, "@card.circle~part of the circle") || pagetest.Contains(got, "@card.until") {
		t.Error(got)
	}
}

// scanQRCodes draws the QR codes in a card's HTML and decodes them.
func scanQRCodes(t *testing.T, html string) (texts []string) {
	t.Helper()
	const scale = 6
	for _, svg := range regexp.MustCompile(`viewBox="0 0 (\d+) \d+" shape-rendering.*?</svg>`).FindAllStringSubmatch(html, -1) {
		number := func(s string) int { n, _ := strconv.Atoi(s); return n * scale }
		picture := image.NewGray(image.Rect(0, 0, number(svg[1]), number(svg[1])))
		draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
		for _, run := range regexp.MustCompile(`M(\d+) (\d+)h(\d+)`).FindAllStringSubmatch(svg[0], -1) {
			x, y := number(run[1]), number(run[2])
			draw.Draw(picture, image.Rect(x, y, x+number(run[3]), y+scale), image.Black, image.Point{}, draw.Src)
		}
		var photo bytes.Buffer
		png.Encode(&photo, picture)
		text, err := qr.Decode(&photo)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, text)
	}
	return texts
}

func TestRenderHTML_QRCodesOpenBoxAndJoinHotspot(t *testing.T) {
	c := sampleCard()
	c.HotspotName, c.HotspotPassword = "redhen-1A2B", `a;b,c:d"e\f<g`
	html := mustRender(t, c)
	want := []string{"http://redhen.local/#code=ABCD-2345", `WIFI:T:WPA;S:redhen-1A2B;P:a\;b\,c\:d\"e\\f<g;;`}
	if got := scanQRCodes(t, html); !slices.Equal(got, want) {
		t.Errorf("scanned %q, want %q", got, want)
	}
	if !strings.Contains(html, hotspot.PortalURL) || !strings.Contains(html, "f&lt;g") {
		t.Error("the card lacks the address or the password of the hotspot")
	}
}

// Any application may open the card to print it, so the card must not fetch resources or run
// scripts.
func TestRenderHTML_IsSelfContained(t *testing.T) {
	got := mustRender(t, sampleCard())
	for _, bad := range []string{"<script", "src=", "@import", "url(", "<link", "ticket"} {
		if strings.Contains(got, bad) {
			t.Errorf("the card has %q", bad)
		}
	}
}

func TestRenderHTML_RequiresHouseAndClaimCode(t *testing.T) {
	for _, invalidate := range []func(*Card){
		func(c *Card) { c.HouseName = "" }, func(c *Card) { c.ClaimCode = "" },
	} {
		c := sampleCard()
		invalidate(&c)
		if _, err := RenderHTML(c, nil); err == nil {
			t.Errorf("made of %+v", c)
		}
	}
}

func TestRenderHTML_SaysWhatToDoAfterGiversFire(t *testing.T) {
	c := sampleCard()
	pagetest.Want(t, mustRender(t, c), "@card.stay.head", "@card.stay", "@card.fire|link="+BoxURL)
	c.IsPartner = true
	pagetest.Want(t, mustRender(t, c), "@card.stay.head", "@card.stay.partner", "@card.fire.partner")
}

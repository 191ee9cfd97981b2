//go:build night

package browser

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/boxproc"
)

// TestTheSitesOfTheDemo opens them at three houses, and keeps the README's picture as out/screens/demo-sites.png.
// pngquant makes cmd/redhen/demo/sites.png of it.
func TestTheSitesOfTheDemo(t *testing.T) {
	at := demoSites(t)
	choir, chess := at["choir"], at["chess"]
	if len(choir) != 3 || len(chess) != 3 {
		t.Fatalf("the demo told of %v", at)
	}
	anna, bela := newPhone(t, "Anna", ""), newPhone(t, "Bela", "")
	anna.do("screen", chromedp.EmulateViewport(1000, 870))
	anna.open(choir[0])
	anna.sees("Nine voices")
	desk := anna.screenshot()
	for i, p := range []*phone{anna, bela} {
		p.screen(false)
		p.looked["login"] = true // the first hour does
		p.logsInAt(strings.TrimSuffix(chess[i+1], "/~chess/"), strings.ToLower(p.name), "robin likes eggs")
		p.open(chess[i+1])
		p.sees([]string{"Start Game", "is waiting for opponent"}[i])
		p.do("join", chromedp.Click("#join-btn"))
	}
	anna.moves("wP", "e2", "e4", bela)
	bela.moves("bP", "e7", "e5", anna)
	anna.moves("wN", "g1", "f3", bela)
	game := bela.screenshot()
	anna.dark(true)
	anna.open(choir[1])
	anna.sees("Nine voices")
	night := anna.screenshot()

	anna.do("screen", chromedp.EmulateViewport(1200, 620))
	anna.open("about:blank")
	value[bool](anna, "document.write("+strconv.Quote(fmt.Sprintf(sideBySide, desk, night, game))+"), document.close(), "+loaded)
	anna.photo("demo-sites")
}

const sideBySide = `<body style="margin:0;height:620px;display:flex;gap:28px;align-items:center;justify-content:center;background:#ece6dc;color:#4a423c;font:16px system-ui">
<style>figure{margin:0;text-align:center} img{display:block;height:520px;margin-bottom:14px;border:6px solid #2b2724;border-radius:22px}</style>
<figure><img src="%s" style="border-radius:12px"><b>/~choir/</b> at Mill Lane</figure>
<figure><img src="%s"><b>/~choir/</b> at Oak Street</figure>
<figure><img src="%s"><b>/~chess/</b> at Elm Road</figure>`

// screenshot returns what the screen shows, as the address of a picture.
func (p *phone) screenshot() string {
	p.t.Helper()
	value[bool](p, loaded)
	png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.fail("take a picture: " + err.Error())
	}
	return "data:image/png;base64," + base64.StdEncoding.EncodeToString(png)
}

// demoSites starts the demo as make does, and returns the addresses that it tells of each site.
func demoSites(t testing.TB) map[string][]string {
	demo := exec.Command(os.Getenv(boxproc.ProgramVariable), "demo", "--app", "../../demo/xdc/chess.xdc")
	demo.Stderr = os.Stderr
	out, err := demo.StdoutPipe()
	if err == nil {
		err = demo.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		demo.Process.Signal(os.Interrupt)
		io.Copy(io.Discard, out)
		demo.Wait() // however it ends
	})
	at, address := map[string][]string{}, regexp.MustCompile(`http://\S+/~(\w+)/$`)
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "Ctrl-C ends all."; {
		if m := address.FindStringSubmatch(lines.Text()); m != nil {
			at[m[1]] = append(at[m[1]], m[0])
		}
	}
	return at
}

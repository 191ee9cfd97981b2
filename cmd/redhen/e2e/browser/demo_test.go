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

// TestDemo_ServesSitesAtThreeHouses opens the sites of the demo at three houses, and saves the
// picture for the README as out/screens/demo-sites.png. The file cmd/redhen/demo/sites.png is that
// picture, compressed with pngquant.
func TestDemo_ServesSitesAtThreeHouses(t *testing.T) {
	siteURLs := startDemo(t)
	choir, shopping := siteURLs["choir"], siteURLs["shopping"]
	if len(choir) != 3 || len(shopping) != 3 {
		t.Fatalf("the demo told of %v", siteURLs)
	}
	anna, bela := newPhoneBrowser(t, "Anna", ""), newPhoneBrowser(t, "Bela", "")
	anna.runActions("screen", chromedp.EmulateViewport(1000, 870))
	anna.navigate(choir[0])
	anna.waitForText("Nine voices")
	desktopShot := anna.screenshotDataURL()
	for i, p := range []*phoneBrowser{anna, bela} {
		p.setDesktopMode(false)
		p.checkedPages["login"] = true // skip the layout and accessibility checks; TestFirstHour_SetupSharingAndHouseLoss runs them
		p.logInAtURL(strings.TrimSuffix(shopping[i+1], "/~shopping/"), strings.ToLower(p.name), "robin likes eggs")
		p.navigate(shopping[i+1])
		p.waitForText("Nothing to get just now.")
	}
	anna.submitEntries("Milk", "Six brown eggs", "Bread")
	bela.waitForText("Bread")
	bela.submitEntries("Lemons")
	bela.toggleListItem("Milk")
	anna.waitForText("Lemons", "3 things to get")
	listShot := bela.screenshotDataURL()
	anna.setDarkMode(true)
	anna.navigate(choir[1])
	anna.waitForText("Nine voices")
	darkShot := anna.screenshotDataURL()

	anna.runActions("screen", chromedp.EmulateViewport(1200, 620))
	anna.navigate("about:blank")
	evalJS[bool](anna, "document.write("+strconv.Quote(fmt.Sprintf(sideBySideHTML, desktopShot, darkShot, listShot))+"), document.close(), "+waitForImagesJS)
	anna.saveScreenshot("demo-sites")
}

// sideBySideHTML is the format string of a page that shows three screenshots next to each other.
const sideBySideHTML = `<body style="margin:0;height:620px;display:flex;gap:28px;align-items:center;justify-content:center;background:#ece6dc;color:#4a423c;font:16px system-ui">
<style>figure{margin:0;text-align:center} img{display:block;height:520px;margin-bottom:14px;border:6px solid #2b2724;border-radius:22px}</style>
<figure><img src="%s" style="border-radius:12px"><b>/~choir/</b> at Mill Lane</figure>
<figure><img src="%s"><b>/~choir/</b> at Oak Street</figure>
<figure><img src="%s"><b>/~shopping/</b> at Elm Road</figure>`

// screenshotDataURL returns a screenshot as a data URL.
func (p *phoneBrowser) screenshotDataURL() string {
	p.t.Helper()
	evalJS[bool](p, waitForImagesJS)
	png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.failWithPage("take a picture: " + err.Error())
	}
	return "data:image/png;base64," + base64.StdEncoding.EncodeToString(png)
}

// startDemo starts the demo as the Makefile does. It returns the URLs that the demo prints, by site
// name.
func startDemo(t testing.TB) map[string][]string {
	demo := exec.Command(os.Getenv(boxproc.ProgramEnvVar), "demo")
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
		demo.Wait() // the exit status does not matter
	})
	siteURLs, urlPattern := map[string][]string{}, regexp.MustCompile(`http://\S+/~(\w+)/$`)
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "Ctrl-C ends all."; {
		if m := urlPattern.FindStringSubmatch(lines.Text()); m != nil {
			siteURLs[m[1]] = append(siteURLs[m[1]], m[0])
		}
	}
	return siteURLs
}

//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"redhen/provision/testtier"
)

// connects gives a password to a computer, a code to a phone, and a yes to an app.
func (p *phone) connects(base string) {
	p.t.Helper()
	if testtier.Night { // they are made of the same parts as those below
		p.visits(base, "connect-computer", "/connect/computer", "Your files on your computer")
		p.visits(base, "connect-folder", "/connect/folder", "A folder without an app")
	}
	p.visits(base, "connect-calendar", "/connect/calendar", "Add an account")
	p.tap("Make a password")
	p.sees("My calendar", "only now", "Thunderbird")
	p.look("connect-password")
	p.visits(base, "connect", "/connect", "Photos from your phone")
	p.tap("Show the code")
	p.sees("Let the app scan this code")
	if !value[bool](p, `document.querySelector("a[href^='nc:']").getBoundingClientRect().bottom < innerHeight / 2`) {
		p.t.Error("“Open the app” is not in the upper half of a phone's screen")
	}
	p.look("connect-code")
	if code := p.readCode(); !strings.HasPrefix(code, "nc://login/user:anna&password:hen-") || !strings.HasSuffix(code, "&server:"+base) {
		p.t.Errorf("the code for the app is %q", code)
	}
	p.letsAnAppIn(base)
}

func (p *phone) letsAnAppIn(base string) {
	p.t.Helper()
	var begun struct {
		Poll  struct{ Token, Endpoint string }
		Login string
	}
	p.appSends(base+"/index.php/login/v2", &begun)
	p.visits("", "app", begun.Login, "read and write your files?")
	p.tap("Yes, let it in")
	p.sees("Now go back to the app")
	p.look("app-done")
	var got struct{ LoginName string }
	if p.appSends(begun.Poll.Endpoint+"?token="+begun.Poll.Token, &got); got.LoginName != "anna" {
		p.t.Errorf("the app is let in as %q", got.LoginName)
	}
}

func (p *phone) appSends(address string, answer any) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, address, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	r.Header.Set("User-Agent", "Pixel 8 (Android)")
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(answer); err != nil {
		p.t.Fatalf("%s: %v", res.Status, err)
	}
}

// appStores sends a file as the app on a phone does.
func (p *phone) appStores(address, login, password string) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), http.MethodPut, address, strings.NewReader("hens"))
	if err != nil {
		p.t.Fatal(err)
	}
	r.Header.Set("User-Agent", "Mozilla/5.0 (Android) Nextcloud-android/3.30.0")
	r.SetBasicAuth(login, password)
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	if res.Body.Close(); res.StatusCode != http.StatusCreated {
		p.t.Fatalf("the app's file: %s", res.Status)
	}
}

// plans brings in a calendar and a contact, and looks at both.
func (p *phone) plans(base string) {
	p.t.Helper()
	today := time.Now().Format("20060102")
	export := "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:choir\nSUMMARY:Choir\nLOCATION:Village hall\nDTSTART:" + today + "T190000\nRRULE:FREQ=DAILY\nEND:VEVENT\n" +
		"BEGIN:VEVENT\nUID:soon\nSUMMARY:Dentist\nDTSTART:soon\nEND:VEVENT\nEND:VCALENDAR\n" +
		"BEGIN:VCARD\nVERSION:3.0\nFN:Clara Hill\nTEL;TYPE=CELL:+44 7700 900123\nEMAIL:clara@example.org\nEND:VCARD\n"
	p.visits(base, "import", "/import", "Where do I get the file?")
	p.do("choose the file", chromedp.SetUploadFiles("#f-export", []string{textFile(p.t, "export.ics", export)}))
	p.tap("Bring it in")
	p.sees("1 appointment and 1 contact are here.", "Dentist")
	p.look("imported")
	call(p, "travel", emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	p.open(base + "/calendar?day=" + time.Now().AddDate(0, 0, 8).Format(time.DateOnly))
	if p.sees("Village hall"); !p.noJS {
		p.sees("Time zone: Tokyo.")
	}
	p.look("week")
	call(p, "come home", emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{})
	p.visits(base, "contacts", "/contacts", "+44 7700 900123")
}

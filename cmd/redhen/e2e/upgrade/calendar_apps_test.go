//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// eventText returns an event whose UID and title are name.
func eventText(name string) string {
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:" + name + "\r\nDTSTAMP:20260101T000000Z\r\n" +
		"DTSTART:20260101T000000Z\r\nSUMMARY:" + name + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

// calendarPath returns the path of the calendar that the apps in this file sync.
func calendarPath(login string) string { return "/remote.php/dav/calendars/" + login + "/chores/" }

const vdirsyncerConfig = `[general]
status_path = %q
[pair chores]
a = "here"
b = "there"
collections = null
[storage here]
type = "filesystem"
path = %q
fileext = ".ics"
[storage there]
type = "caldav"
url = %q
username = %q
password = %q
`

// vdirsyncer is the real program, which compares the ETags of all events.
type vdirsyncer struct {
	syncApp
	dataDir string
}

func (c *testCircle) newVdirsyncer(keeper int) *vdirsyncer {
	v := &vdirsyncer{syncApp: c.connectApp(keeper, "vdirsyncer", false), dataDir: c.t.TempDir()}
	config := fmt.Appendf(nil, vdirsyncerConfig, c.t.TempDir(), v.dataDir, v.proxy.URL+calendarPath(v.login), v.login, v.secret)
	must(c.t, os.WriteFile(filepath.Join(v.homeDir, "config"), config, 0o600))
	v.runAt(keeper, "discover")
	return v
}

// runAt runs a subcommand at a box until it succeeds, and returns the output of all runs.
func (v *vdirsyncer) runAt(box int, subcommand string) (output string) {
	v.t.Helper()
	v.proxy.record(v.boxes[box], v.login, func() {
		v.retryUntilOK(func() error {
			out, err := v.runProgram("", "vdirsyncer", "--config", filepath.Join(v.homeDir, "config"), subcommand)
			output += out
			return err
		})
	})
	return output
}

func (v *vdirsyncer) addEvent(name string) {
	must(v.t, os.WriteFile(filepath.Join(v.dataDir, name+".ics"), []byte(eventText(name)), 0o600))
}

// checkSync syncs at a box, and checks that exactly the given events are copied or deleted.
func (v *vdirsyncer) checkSync(box int, want ...string) {
	v.t.Helper()
	output := v.runAt(box, "sync")
	if got := findAllSorted(output, `(?:Copying \(\w+\)|Deleting) item (\S+)`); !slices.Equal(got, want) {
		v.t.Errorf("at box %d, vdirsyncer changes %q, want %q:\n%s", box, got, want, output)
	}
}

// findAllSorted returns the first group of each match of pattern in text.
func findAllSorted(text, pattern string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	slices.Sort(found)
	return found
}

// calendarPhone asks for the changes since its sync token (RFC 6578), with the user agent of DAVx5.
type calendarPhone struct {
	syncApp
	token string
}

// request sends a request for the calendar or one of its events, and repeats it while the box is not ready.
func (p *calendarPhone) request(box int, method, name, body string) string {
	p.t.Helper()
	var r davResponse
	p.retryUntilOK(func() error {
		r = davClient{}.requestURL(method, p.boxes[box].URL()+calendarPath(p.login)+name, body,
			"Authorization", basicAuthHeader(p.login, p.secret), "User-Agent", "DAVx5/4.4 (dav4jvm; okhttp/4.12.0) Android/14")
		if r.statusCode == http.StatusServiceUnavailable {
			return fmt.Errorf("%s at box %d: %s", method, box, r.body)
		}
		return nil
	})
	if r.statusCode/100 != 2 {
		p.t.Fatalf("%s %s at box %d: %d %s", method, name, box, r.statusCode, r.body)
	}
	return r.body
}

func (p *calendarPhone) addEvent(box int, name string) {
	p.t.Helper()
	p.request(box, "PUT", name+".ics", eventText(name))
}

// checkChanges checks that a box reports exactly the given events as changed since the phone's token. It
// returns the new token.
func (p *calendarPhone) checkChanges(box int, want ...string) string {
	p.t.Helper()
	report := p.request(box, "REPORT", "", `<sync-collection xmlns="DAV:"><sync-token>`+p.token+
		`</sync-token><sync-level>1</sync-level><prop><getetag/></prop></sync-collection>`)
	if got := findAllSorted(report, `/([^/<]+)\.ics<`); !slices.Equal(got, want) {
		p.t.Errorf("box %d reports the changed events %q, want %q", box, got, want)
	}
	return strings.TrimSpace(findText(p.t, report, `sync-token>([^<]+)`))
}

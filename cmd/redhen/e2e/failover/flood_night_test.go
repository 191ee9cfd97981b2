//go:build e2e && night

package failover

import (
	"bufio"
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/buckets/bucketapi"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/stall"
)

const (
	floodSize     = 300
	upgradeHeader = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	// normalAnswerTime is far below the 10 seconds for which a request waits for a slot.
	normalAnswerTime = 5 * time.Second
	maxPeakMemoryMiB = 400 // leaves the rest of a 512 MB board to the system
)

// floodTarget is a box with two services, two calendar links and a presigned link.
type floodTarget struct {
	*house
	film      string
	calendars []string
	bensKey   bucketapi.AccessKey
}

func TestFlood_OthersAreServedNormally(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "300MiB") // as on a 512 MB board
	f := newFloodTarget(t)
	floods := [][2]string{{f.film, ""}, {"/~app/socket", upgradeHeader}, {f.calendars[0], ""}}
	for _, addresses := range []int{1, floodSize} {
		var all []net.Conn
		for _, flood := range floods { // each adds to the earlier ones
			for i := range floodSize {
				header := flood[1]
				if addresses > 1 {
					header += fmt.Sprintf("X-Forwarded-For: 2001:db8:%x::1\r\n", i)
				}
				all = append(all, f.request(flood[0], header))
			}
			time.Sleep(3 * time.Second)
			f.checkOthers(fmt.Sprintf("%.12s from %d addresses", flood[0], addresses))
		}
		for _, c := range all {
			c.Close()
		}
		time.Sleep(2 * time.Second)
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.box.PID()))
	must(t, err)
	peakKiB, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	if t.Logf("peak memory: %d MiB", peakKiB>>10); peakKiB>>10 > maxPeakMemoryMiB {
		t.Errorf("the box needed more than %d MiB", maxPeakMemoryMiB)
	}
	f.checkOnlyStalledTransfersEnd()
}

func (f *floodTarget) checkOthers(flood string) {
	for what, try := range map[string]func(){
		"another user's upload": func() { f.put("/laptop/pack", 3<<20, f.bensKey) },
		"another service":       func() { f.expectStatus(f.request("/~other/", ""), http.StatusOK).Body.Close() },
		"another calendar":      func() { f.expectStatus(f.request(f.calendars[1], ""), http.StatusOK).Body.Close() },
	} {
		start := time.Now()
		if try(); time.Since(start) > normalAnswerTime {
			f.t.Errorf("%s is too slow", what)
		}
		f.t.Logf("flood of %s: %s takes %v", flood, what, time.Since(start).Round(time.Millisecond))
	}
}

func (f *floodTarget) checkOnlyStalledTransfersEnd() {
	socket := f.request("/~app/socket", upgradeHeader)
	f.expectStatus(socket, http.StatusSwitchingProtocols)
	stalled, slow := f.expectStatus(f.request(f.film, ""), http.StatusOK), f.expectStatus(f.request(f.film, ""), http.StatusOK)
	for start := time.Now(); time.Since(start) < stall.Timeout+15*time.Second; time.Sleep(time.Second) {
		_, err := io.CopyN(io.Discard, slow.Body, 5000)
		must(f.t, err)
	}
	if _, err := io.Copy(io.Discard, slow.Body); err != nil {
		f.t.Errorf("the slow download has ended: %v", err)
	}
	if _, err := io.Copy(io.Discard, stalled.Body); err == nil {
		f.t.Error("the stalled download has not ended")
	}
	io.WriteString(socket, "x")
	if _, err := socket.Read(make([]byte, 1)); err != nil {
		f.t.Errorf("the quiet WebSocket has ended: %v", err)
	}
}

// request sends a request and reads nothing.
func (f *floodTarget) request(path, header string) net.Conn {
	c, err := net.Dial("tcp", f.box.HTTPAddr)
	must(f.t, err)
	f.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(waitTimeout))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", path, f.box.HTTPAddr, header)
	return c
}

func (f *floodTarget) expectStatus(c net.Conn, want int) *http.Response {
	f.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if must(f.t, err); resp.StatusCode != want {
		f.t.Fatalf("status %d, want %d", resp.StatusCode, want)
	}
	return resp
}

func (f *floodTarget) put(path string, size int, key bucketapi.AccessKey) {
	content := make([]byte, size)
	rand.Read(content)
	req, err := http.NewRequest("PUT", f.box.URL()+path, bytes.NewReader(content))
	must(f.t, err)
	s3test.Sign(req, key.ID, key.Secret)
	resp, err := http.DefaultClient.Do(req)
	must(f.t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		f.t.Fatalf("PUT %s: %s", path, resp.Status)
	}
}

func newFloodTarget(t *testing.T) *floodTarget {
	f := &floodTarget{house: newCircle(t, 2)[0]}
	must(t, boxapi.AddAccount.Run(t.Context(), f.box.Client, boxapi.AddAccountRequest{Login: "ben", Password: password}))
	key := f.createBucket("ada", "media")
	f.put("/media/film", 24<<20, key)
	f.film, f.bensKey = presign(f.box.HTTPAddr, "/media/film", key), f.createBucket("ben", "laptop")
	f.serviceCommand("create", "other", "--audience", "public")
	f.startNotes("app", "3000")
	f.startNotes("other", "3001")
	jar, _ := cookiejar.New(nil)
	browser := &pagetest.Browser{T: t, Host: f.box.HTTPAddr, Client: http.Client{Jar: jar}, Header: http.Header{"Origin": {f.box.URL()}}}
	browser.PostForm("/login", "login", "ada", "password", password)
	f.calendars = []string{f.createCalendarLink(browser, "Large", 8), f.createCalendarLink(browser, "Small", 0)}
	return f
}

func (f *floodTarget) createBucket(login, name string) bucketapi.AccessKey {
	must(f.t, bucketapi.CreateBucket.Run(f.t.Context(), f.box.Client, bucketapi.CreateBucketRequest{As: login, Name: name}))
	key, err := bucketapi.CreateAccessKey.Call(f.t.Context(), f.box.Client, bucketapi.AccessKeyRequest{As: login})
	must(f.t, err)
	return key
}

// createCalendarLink returns the path of a link to a new calendar with events of 200 kB.
func (f *floodTarget) createCalendarLink(browser *pagetest.Browser, title string, events int) string {
	settings := html.UnescapeString(browser.PostForm("/calendar/create", "id", title, "title", title).Matches(`action="(/calendar/settings[^"]*)"`)[0])
	link, err := url.Parse(settings)
	must(f.t, err)
	for i := range events {
		event := fmt.Sprintf("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:%d\r\nDTSTAMP:20260101T000000Z\r\nDTSTART:20260101T100000Z\r\nDESCRIPTION:%s\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n", i, strings.Repeat("x", 200_000))
		browser.Do("PUT", fmt.Sprintf("/remote.php/dav/calendars/ada/%s/%d.ics", link.Query().Get("in"), i), strings.NewReader(event),
			"Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("ada:"+password))).WantStatus(http.StatusCreated)
	}
	return browser.PostForm(settings, "what", "link").Matches(`>http://[^/]*(/[^<]*)</textarea>`)[0]
}

func (f *floodTarget) startNotes(service, port string) {
	var created struct{ Token string }
	must(f.t, json.Unmarshal(f.serviceCommand("token", service), &created))
	must(f.t, os.WriteFile(f.path(service+".token"), []byte(created.Token), 0o600))
	args := []string{"service", "run", service, "--token-file", f.path(service + ".token"), "--box", f.box.URL(), "--port", port, "--dir", f.path(service), "--"}
	cmd := f.computer.Command(context.Background(), f.box.BinaryPath, append(args, strings.Fields(notesCommand(f.t))...)...)
	must(f.t, cmd.Start())
	go cmd.Wait() // returns when the house is destroyed
	eventually(f.t, func() error {
		resp, err := http.Get(f.box.URL() + "/~" + service + "/")
		if err != nil {
			return err
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s answers with %s", service, resp.Status)
		}
		return nil
	})
}

// presign returns path with a Signature Version 4 for GET in its query.
func presign(host, path string, key bucketapi.AccessKey) string {
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/us-east-1/s3/aws4_request"
	query := url.Values{
		"X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {key.ID + "/" + scope}, "X-Amz-Date": {now},
		"X-Amz-Expires": {"3600"}, "X-Amz-SignedHeaders": {"host"},
	}.Encode()
	request := sha256.Sum256(fmt.Appendf(nil, "GET\n%s\n%s\nhost:%s\n\nhost\nUNSIGNED-PAYLOAD", path, query, host))
	sum := []byte("AWS4" + key.Secret)
	for _, text := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, request)) {
		mac := hmac.New(sha256.New, sum)
		io.WriteString(mac, text)
		sum = mac.Sum(nil)
	}
	return fmt.Sprintf("%s?%s&X-Amz-Signature=%x", path, query, sum)
}

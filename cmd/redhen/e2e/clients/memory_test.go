//go:build e2e

package clients

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// TestMemory_LargeRequestsDoNotKillASmallBox checks that a box with the memory of a 512 MB board
// answers or rejects the largest requests, even when many arrive at once.
func TestMemory_LargeRequestsDoNotKillASmallBox(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 1)
	c.boxes[0].Stop()
	capped := filepath.Join(t.TempDir(), "capped")
	script := fmt.Sprintf("#!/bin/sh\nulimit -d %d\nexec '%s' \"$@\"\n", 450<<10, os.Getenv(boxproc.ProgramEnvVar))
	if err := os.WriteFile(capped+".new", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := runProgram(t, t.TempDir(), "", "install", capped+".new", capped); err != nil { // copy the script in a subprocess, so that no other test's child inherits it open for writing (ETXTBSY)
		t.Fatal(err, out)
	}
	c.boxes[0].BinaryPath = capped
	c.restartBox(0)

	const book = "/remote.php/dav/addressbooks/users/" + testUser + "/Personal/"
	propfind := func(inner string) string { return `<propfind xmlns="DAV:"><prop>` + inner + `</prop></propfind>` }
	for _, tc := range []struct {
		name, method, path, body string
		want                     int // the expected HTTP status; 503 is also accepted
	}{
		{"many elements", "PROPFIND", book, propfind(strings.Repeat("<a/>", 2_000_000)), http.StatusRequestEntityTooLarge},
		{"many attributes", "PROPFIND", book, propfind("<a" + strings.Repeat(` b=""`, 1_600_000) + "/>"), http.StatusRequestEntityTooLarge},
		{"much text", "PROPFIND", book, propfind("<a>" + strings.Repeat("x", 8_000_000) + "</a>"), http.StatusMultiStatus},
		{"large cards", "PUT", book + "NUMBER.vcf",
			"BEGIN:VCARD\r\nVERSION:3.0\r\nUID:NUMBER\r\nFN:Large\r\nPHOTO;ENCODING=b:" + strings.Repeat(strings.Repeat("A", 72)+"\r\n ", 253_000) + "AAAA\r\nEND:VCARD\r\n",
			http.StatusCreated},
	} {
		codes := make([]int, 8)
		var wg sync.WaitGroup
		for i := range codes {
			wg.Go(func() {
				numbered := func(s string) string { return strings.Replace(s, "NUMBER", fmt.Sprint(i), 1) }
				req, _ := http.NewRequestWithContext(c.ctx, tc.method, c.boxes[0].URL()+numbered(tc.path), strings.NewReader(numbered(tc.body))) // the request is well-formed
				req.SetBasicAuth(testUser, c.appPassword)
				req.Header.Set("Depth", "0")
				if resp, err := http.DefaultClient.Do(req); err == nil {
					codes[i] = resp.StatusCode
					resp.Body.Close()
				}
			})
		}
		wg.Wait()
		if !slices.Contains(codes, tc.want) || slices.ContainsFunc(codes, func(code int) bool { return code != tc.want && code != http.StatusServiceUnavailable }) {
			t.Errorf("%s: %v, want %d or 503", tc.name, codes, tc.want)
		}
	}
	c.statusReport(0)
}

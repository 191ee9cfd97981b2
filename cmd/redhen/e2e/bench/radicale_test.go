//go:build bench

package bench

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// radicaleServer is Radicale with the calendar of an aged household.
type radicaleServer struct {
	process  processID
	calendar calendarClient
}

func startRadicale(t *testing.T, events int) radicaleServer {
	// Radicale's first request writes and flushes a cache file for each event, which takes minutes on a disk.
	dir := t.TempDir()
	runCommands(t, "mount -t tmpfs radicale %s", dir)
	t.Cleanup(func() { runCommands(t, "umount %s", dir) })
	calendar := filepath.Join(dir, "collection-root", "anna", "personal")
	must(t, os.MkdirAll(calendar, 0o700))
	must(t, os.WriteFile(filepath.Join(calendar, ".Radicale.props"), []byte(`{"tag": "VCALENDAR"}`), 0o600))
	for n := range events {
		must(t, os.WriteFile(filepath.Join(calendar, fmt.Sprint(n, ".ics")), []byte(eventText(n, "Event")), 0o600))
	}
	config := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "[storage]\nfilesystem_folder = %s\n", dir), 0o600))
	h := newTestNetwork(t, 1).houses[0]
	address := h.lanAddr + ":5232"
	process := h.startProgram(t, "radicale", "--config", config, "--server-hosts", address)
	anna := userClient{testUser{"anna", testPassword}, "http://" + address, newHTTPClient()}
	eventually(t, func() error { return httpGet(anna.httpClient, anna.baseURL, io.Discard) })
	return radicaleServer{process, calendarClient{agedUser{userClient: anna}, "/anna/personal/"}}
}

// measure returns the median CPU time of a request whose response must contain want.
func (r radicaleServer) measure(t *testing.T, request calendarRequest, want string) time.Duration {
	send := request(r.calendar, t)
	var spent []time.Duration
	for range 3 {
		var response string
		spent = append(spent, r.process.cpuTimeDuring(t, func() { response = send() }))
		if !strings.Contains(response, want) {
			t.Fatalf("Radicale's response lacks %q:\n%.2000s", want, response)
		}
	}
	return median(spent)
}

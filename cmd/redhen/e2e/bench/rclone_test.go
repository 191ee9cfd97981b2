//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// newRcloneServer runs rclone's WebDAV server with its default settings, and returns a client for
// it. The server has the same URLs as the user's space at a box, and a folder "notes" with the given
// number of files.
func newRcloneServer(t *testing.T, h houseNamespace, user testUser, files int) userClient {
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "notes"), 0o700))
	for i := range files {
		name := filepath.Join(dir, "notes", fmt.Sprintf("note %d.dat", i))
		must(t, os.WriteFile(name, make([]byte, 1000), 0o600))
	}
	addr := h.lanAddr + ":8083"
	h.startProgram(t, "rclone", "serve", "webdav", dir, "--config", os.DevNull, "--addr", addr,
		"--baseurl", "/dav/"+user.login, "--user", user.login, "--pass", user.appPassword)
	client := userClient{user, "http://" + addr, newHTTPClient()}
	eventually(t, func() error { return client.checkExists("notes") })
	return client
}

// listingLatency returns the median duration of a PROPFIND request for the folder "notes", which must
// have the given number of files.
func (c userClient) listingLatency(t *testing.T, files int) time.Duration {
	var body bytes.Buffer
	must(t, c.davRequestNoBody("PROPFIND", "notes", &body))
	if got := bytes.Count(body.Bytes(), []byte(".dat</D:href>")); got != files {
		t.Fatalf("the listing has %d files, want %d: %.500s", got, files, body.Bytes())
	}
	return medianDuration(51, func() { must(t, c.davRequestNoBody("PROPFIND", "notes", io.Discard)) })
}

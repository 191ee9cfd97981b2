//go:build bench

package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// syncthingConfig lists the other devices by address. It disables every feature that would make
// Syncthing contact anyone else.
const syncthingConfig = `<configuration version="35">
<folder id="files" path="%s" type="sendreceive" rescanIntervalS="0" fsWatcherEnabled="false">%s</folder>
%s
<gui enabled="true" tls="false"><address>%s:8384</address><apikey>eggs</apikey></gui>
<options>
<listenAddress>tcp://:22000</listenAddress><reconnectionIntervalS>5</reconnectionIntervalS>
<globalAnnounceEnabled>false</globalAnnounceEnabled><localAnnounceEnabled>false</localAnnounceEnabled>
<relaysEnabled>false</relaysEnabled><natEnabled>false</natEnabled><startBrowser>false</startBrowser>
<urAccepted>-1</urAccepted><crashReportingEnabled>false</crashReportingEnabled><autoUpgradeIntervalH>0</autoUpgradeIntervalH>
<setLowPriority>false</setLowPriority>
</options>
</configuration>`

// syncthingCluster is three Syncthing instances, one in each house, that share a folder.
type syncthingCluster struct {
	testNetwork
	folders    []string
	httpClient *http.Client
}

func newSyncthingCluster(t *testing.T) syncthingCluster {
	s := syncthingCluster{testNetwork: newTestNetwork(t, 3), httpClient: newHTTPClient()}
	var dirs, ids []string
	for range s.houses {
		dir := t.TempDir()
		runCommands(t, "syncthing generate --no-default-folder --skip-port-probing --home %s", dir)
		id, err := exec.Command("syncthing", "serve", "--device-id", "--home", dir).Output()
		must(t, err)
		dirs, ids, s.folders = append(dirs, dir), append(ids, string(bytes.TrimSpace(id))), append(s.folders, t.TempDir())
	}
	for i, h := range s.houses {
		var shares, devices string
		for n, id := range ids {
			address := "dynamic" // two instances hang if they dial each other at once, so each dials only those with a lower index
			if n < i {
				address = fmt.Sprintf("tcp://%s:22000", s.houses[n].publicAddr)
			}
			shares += fmt.Sprintf(`<device id="%s"/>`, id)
			devices += fmt.Sprintf(`<device id="%s"><address>%s</address></device>`, id, address)
		}
		must(t, os.WriteFile(filepath.Join(dirs[i], "config.xml"), fmt.Appendf(nil, syncthingConfig, s.folders[i], shares, devices, h.lanAddr), 0o600))
		h.startProgram(t, "syncthing", "serve", "--no-browser", "--no-restart", "--home", dirs[i])
	}
	for _, h := range s.houses {
		eventually(t, func() error { return s.checkConnected(h) })
	}
	return s
}

func (s syncthingCluster) callAPI(method string, at houseNamespace, path string, into io.Writer) error {
	req, err := http.NewRequest(method, fmt.Sprintf("http://%s:8384/rest/%s", at.lanAddr, path), nil)
	if err == nil {
		req.Header.Set("X-API-Key", "eggs")
		_, err = doRequest(s.httpClient, req, into)
	}
	return err
}

func (s syncthingCluster) checkConnected(at houseNamespace) error {
	var body bytes.Buffer
	if err := s.callAPI(http.MethodGet, at, "system/connections", &body); err != nil {
		return err
	}
	var response struct {
		Connections map[string]struct{ Connected bool }
	}
	if err := json.Unmarshal(body.Bytes(), &response); err != nil {
		return err
	}
	missing := len(s.houses) - 1
	for _, c := range response.Connections {
		if c.Connected {
			missing--
		}
	}
	if missing > 0 {
		return fmt.Errorf("Syncthing at %s lacks %d connections", at.name, missing)
	}
	return nil
}

// rescanFolder makes the instance in the first house scan for new files.
func (s syncthingCluster) rescanFolder(t *testing.T) {
	must(t, s.callAPI(http.MethodPost, s.houses[0], "db/scan?folder=files", io.Discard))
}

// waitForFiles waits until the given number of houses each have the given number of complete files.
func (s syncthingCluster) waitForFiles(t *testing.T, houses, files int) {
	eventually(t, func() error {
		complete := 0
		for _, folder := range s.folders {
			if countCompleteFiles(folder) >= files {
				complete++
			}
		}
		if complete < houses {
			return fmt.Errorf("Syncthing has all in %d houses", complete)
		}
		return nil
	})
}

// countCompleteFiles counts the entries of a folder. It skips hidden entries, such as Syncthing's
// temporary files.
func countCompleteFiles(folder string) (n int) {
	entries, _ := os.ReadDir(folder) // unreadable entries count as missing
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			n++
		}
	}
	return n
}

// writeRandomFiles writes files with random content to a folder and returns their paths.
func writeRandomFiles(t *testing.T, folder string, files int, size int64) (paths []string) {
	for i := range files {
		content, err := io.ReadAll(randomData(size))
		must(t, err)
		paths = append(paths, filepath.Join(folder, fmt.Sprintf("note %d.dat", i)))
		must(t, os.WriteFile(paths[i], content, 0o644))
	}
	return paths
}

//go:build night

package publicname

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/api/boxapi"
)

// slowUplinkCommands holds the ip commands that put a house behind a router with a 10 Mbit/s
// uplink, which queues up to 300 ms of excess traffic. Everything else is in the test's own
// namespace: the other houses, and the visitors at 203.0.113.N and 10.9.9.N.
const slowUplinkCommands = `netns add @house
netns add @router
link add line type veth peer name wan netns @router
link add lan netns @router type veth peer name eth0 netns @house
addr add 198.51.100.1/24 dev line
addr add 198.51.100.3/24 dev line
link set line up
route add 192.0.2.0/24 via 198.51.100.2
route add local 203.0.113.0/24 dev lo
route add local 10.9.9.0/24 dev lo
-n @router addr add 198.51.100.2/24 dev wan
-n @router addr add 192.0.2.1/24 dev lan
-n @router link set wan up
-n @router link set lan up
-n @router route add default via 198.51.100.1
netns exec @router sysctl -qw net.ipv4.ip_forward=1
netns exec @router tc qdisc add dev wan root tbf rate 10mbit burst 16kb latency 300ms
netns exec @router tc qdisc add dev lan root tbf rate 50mbit burst 32kb latency 100ms
-n @house link set lo up
-n @house addr add 192.0.2.2/24 dev eth0
-n @house link set eth0 up
-n @house route add default via 192.0.2.1`

const (
	slowHouseIP      = "192.0.2.2"
	internetIPPrefix = "203.0.113."
	lanIPPrefix      = "10.9.9." // treated as the LAN, where no limits apply
	imagesPerPage    = 4
	imageSize        = 75_000
)

// A hundred anonymous visitors repeatedly load a 300 KB page over a 10 Mbit/s uplink whose speed
// the keeper has not configured. Meanwhile Mia, who is away from home, can still work with her
// files at the same house.
func TestUplink_StaysUsableUnderHundredVisitors(t *testing.T) {
	v := newEmptyTestEnv(t, time.Hour)
	v.createCircleWithSlowHouse()
	files := fstest.MapFS{"index.md": {Data: []byte("# " + siteHeading)}}
	for n := range imagesPerPage {
		files[fmt.Sprint(n, ".jpg")] = &fstest.MapFile{Data: randomBytes(imageSize)}
	}
	v.publishSite("eggs", "mia", "everybody", files)
	mia := v.clientFromIP("203.0.113.200")
	v.waitFor("the slow house has all", func() (bool, any) {
		err := sendRequest(t.Context(), mia, "PUT", webUIOrigin+"/dav/mia/large", randomBytes(2_000_000))
		if err == nil {
			err = v.loadSitePage(t.Context(), "203.0.113.201")
		}
		return err == nil, err
	})
	idle := v.measureLatencies("no visitors", mia, "", 15*time.Second)
	loaded := v.measureLatencies("100 visitors", mia, internetIPPrefix, 100*time.Second)
	v.measureLatencies("the same without a limit, as if at home", mia, lanIPPrefix, 30*time.Second)
	if loaded.listing > idle.listing+300*time.Millisecond || loaded.upload > idle.upload+time.Second || loaded.download > 4*idle.download {
		t.Errorf("among visitors %+v, alone %+v", loaded, idle)
	}
}

// createCircleWithSlowHouse creates a circle at Mill, which can reach the DNS server. Oak joins the
// circle, and Gate joins from behind the slow uplink.
func (te *testEnv) createCircleWithSlowHouse() {
	te.t.Helper()
	lab := fmt.Sprint("line", os.Getpid())
	te.t.Cleanup(func() {
		exec.Command("ip", "netns", "del", lab+"house").Run() // the namespace may never have been created
		exec.Command("ip", "netns", "del", lab+"router").Run()
	})
	te.runIPCommands(strings.ReplaceAll(slowUplinkCommands, "@", lab))
	for _, h := range []houseConfig{{name: "mill", ip: "198.51.100.1"}, {name: "oak", ip: "198.51.100.3"}, {name: "gate", ip: slowHouseIP, listensHTTPS: true, namespace: lab + "house"}} {
		te.startBox(h, filepath.Join(te.dir, h.name))
	}
	mill := te.boxes["mill"]
	if err := boxapi.CreateCircle.Run(te.t.Context(), mill.Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "Mill", BoxName: "millbox", KeeperCredentials: boxapi.KeeperCredentials{Login: "mia", Password: password}}); err != nil {
		te.t.Fatal(err)
	}
	te.joinCircle("oak", "oak", "mill")
	te.joinCircle("gate", "gina", "mill")
	te.setPublicNameAt("mill")
}

// runIPCommands runs the ip command once for each line of commands.
func (te *testEnv) runIPCommands(commands string) {
	te.t.Helper()
	for command := range strings.Lines(commands) {
		if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
			te.t.Fatalf("ip %s: %v: %s", command, err, out)
		}
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

// clientFromIP returns an HTTP client with the given source address that connects to the slow house
// for every host name.
func (te *testEnv) clientFromIP(ip string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: te.rootCAs}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).DialContext(ctx, network, slowHouseIP+":443")
		},
	}}
}

// sendRequest sends a request and discards the response body. It authenticates as Mia at the
// circle's web UI, and returns an error for a status of 300 or above.
func sendRequest(ctx context.Context, c *http.Client, method, address string, body []byte) error {
	r, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if strings.HasPrefix(address, webUIOrigin) {
		r.SetBasicAuth("mia", password)
		r.Header.Set("Depth", "1")
	}
	resp, err := c.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(io.Discard, resp.Body); err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s", method, address, resp.Status)
	}
	return err
}

// loadSitePage loads the site's page over a new connection, and then loads all of its images
// concurrently.
func (te *testEnv) loadSitePage(ctx context.Context, ip string) error {
	c := te.clientFromIP(ip)
	defer c.CloseIdleConnections()
	if err := sendRequest(ctx, c, "GET", "https://"+siteDomain+"/", nil); err != nil {
		return err
	}
	var images errgroup.Group
	for n := range imagesPerPage {
		images.Go(func() error {
			return sendRequest(ctx, c, "GET", fmt.Sprint("https://", siteDomain, "/", n, ".jpg"), nil)
		})
	}
	return images.Wait()
}

// medianLatencies holds the median times that Mia waits for a directory listing, an upload and a
// download.
type medianLatencies struct{ listing, upload, download time.Duration }

// measureLatencies has Mia list, upload and download files every few seconds for the duration span.
// If network is not empty, a hundred visitors with that address prefix load the site at the same
// time.
func (te *testEnv) measureLatencies(what string, mia *http.Client, network string, span time.Duration) medianLatencies {
	te.t.Helper()
	ctx, cancel := context.WithTimeout(te.t.Context(), span)
	defer cancel()
	if network != "" {
		defer te.startVisitors(ctx, network, span)()
	}
	var took [3][]time.Duration
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(3 * time.Second) // the pace of a real user on a real connection
		for i, do := range []struct {
			method, path string
			body         []byte
		}{{"PROPFIND", "", nil}, {"PUT", "small", randomBytes(100_000)}, {"GET", "large", nil}} {
			started := time.Now()
			for try := 1; ; try++ {
				err := sendRequest(te.t.Context(), mia, do.method, webUIOrigin+"/dav/mia/"+do.path, do.body)
				if err == nil {
					break
				}
				if te.t.Logf("%s: %v", what, err); network != lanIPPrefix || try == 5 {
					te.t.FailNow()
				}
			}
			if ctx.Err() == nil || n == 0 { // except in the first round, discard timings that ended after the visitors stopped loading the site
				took[i] = append(took[i], time.Since(started))
			}
		}
	}
	te.t.Logf("%s: Mia's list %s; upload of 100 KB %s; download of 2 MB %s", what, formatLatencies(took[0]), formatLatencies(took[1]), formatLatencies(took[2]))
	return medianLatencies{median(took[0]), median(took[1]), median(took[2])}
}

// startVisitors has a hundred visitors load the site until ctx is done. The returned function waits
// for them and logs what they received.
func (te *testEnv) startVisitors(ctx context.Context, network string, span time.Duration) (waitAndReport func()) {
	var mu sync.Mutex // guards took and failed
	var took []time.Duration
	var failed []error
	var all sync.WaitGroup
	for n := range 100 {
		all.Go(func() {
			for started := time.Now(); ctx.Err() == nil; started = time.Now() {
				err := te.loadSitePage(ctx, fmt.Sprint(network, n+1))
				mu.Lock()
				if err == nil {
					took = append(took, time.Since(started))
				} else if ctx.Err() == nil {
					failed = append(failed, err)
				}
				mu.Unlock()
				time.Sleep(pollInterval)
			}
		})
	}
	return func() {
		all.Wait()
		te.t.Logf("visitors got %d whole pages in %v (%.1f Mbit/s), each after %s; %d failed",
			len(took), span, float64(len(took)*imagesPerPage*imageSize*8)/1e6/span.Seconds(), formatLatencies(took), len(failed))
		if network == internetIPPrefix && (len(took) < 100 || len(failed) > 0) {
			te.t.Errorf("visitors were not served: %v", failed[:min(len(failed), 3)])
		}
	}
}

func median(list []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(list))[len(list)/2]
}

func formatLatencies(list []time.Duration) string {
	if len(list) == 0 {
		return "never"
	}
	return fmt.Sprintf("%.2f s (%.2f at worst of %d)", median(list).Seconds(), slices.Max(list).Seconds(), len(list))
}

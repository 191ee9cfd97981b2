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

	"redhen/appliance/frontend/api"
)

// behindLine is a house behind a router that sends 10 Mbit/s, and queues 300 ms of what is more. All else is
// in this namespace: the other houses, and visitors at 203.0.113.N and 10.9.9.N.
const behindLine = `netns add @house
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
	slowHouse = "192.0.2.2"
	strangers = "203.0.113."
	asAtHome  = "10.9.9." // where nothing is limited
	pageParts = 4
	partBytes = 75_000
)

// TestAHundredVisitors: on a line of 10 Mbit/s, of which the keeper has said nothing, a hundred strangers load a page
// of 300 KB again and again. Mia, far from home, goes on with her files at the same house.
func TestAHundredVisitors(t *testing.T) {
	v := emptyVillage(t, time.Hour)
	v.withSlowHouse()
	files := fstest.MapFS{"index.md": {Data: []byte("# " + freshEggs)}}
	for n := range pageParts {
		files[fmt.Sprint(n, ".jpg")] = &fstest.MapFile{Data: noise(partBytes)}
	}
	v.publish("eggs", "mia", "everybody", files)
	mia := v.from("203.0.113.200")
	v.await("the slow house has all", func() (bool, any) {
		err := ask(t.Context(), mia, "PUT", pages+"/dav/mia/large", noise(2_000_000))
		if err == nil {
			err = v.visit(t.Context(), "203.0.113.201")
		}
		return err == nil, err
	})
	alone := v.measure("no visitors", mia, "", 15*time.Second)
	among := v.measure("100 visitors", mia, strangers, 100*time.Second)
	v.measure("the same without a limit, as if at home", mia, asAtHome, 30*time.Second)
	if among.list > alone.list+300*time.Millisecond || among.up > alone.up+time.Second || among.down > 4*alone.down {
		t.Errorf("among visitors %+v, alone %+v", among, alone)
	}
}

// withSlowHouse begins a circle at Mill, which reaches the name server, and has Gate join from behind the line.
func (v *village) withSlowHouse() {
	v.t.Helper()
	lab := fmt.Sprint("line", os.Getpid())
	v.t.Cleanup(func() {
		exec.Command("ip", "netns", "del", lab+"house").Run() // perhaps it was never made
		exec.Command("ip", "netns", "del", lab+"router").Run()
	})
	v.ip(strings.ReplaceAll(behindLine, "@", lab))
	for _, h := range []house{{name: "mill", ip: "198.51.100.1"}, {name: "oak", ip: "198.51.100.3"}, {name: "gate", ip: slowHouse, door: true, in: lab + "house"}} {
		v.start(h, filepath.Join(v.dir, h.name))
	}
	mill := v.boxes["mill"]
	if err := mill.Found(v.t.Context(), api.Found{Circle: "Hens", House: "Mill", Box: "millbox", Keeper: api.Keeper{Login: "mia", Password: password}}); err != nil {
		v.t.Fatal(err)
	}
	v.join("oak", "oak", "mill")
	v.join("gate", "gina", "mill")
	v.nameAt("mill")
}

// ip runs the program of that name with each line.
func (v *village) ip(commands string) {
	v.t.Helper()
	for command := range strings.Lines(commands) {
		if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
			v.t.Fatalf("ip %s: %v: %s", command, err, out)
		}
	}
}

func noise(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

// from is a browser at an address, for which all names lead to the slow house.
func (v *village) from(ip string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: v.roots}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).DialContext(ctx, network, slowHouse+":443")
		},
	}}
}

func ask(ctx context.Context, c *http.Client, method, address string, body []byte) error {
	r, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if strings.HasPrefix(address, pages) {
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

// visit loads the page over a new connection, and then its pictures at once.
func (v *village) visit(ctx context.Context, ip string) error {
	c := v.from(ip)
	defer c.CloseIdleConnections()
	if err := ask(ctx, c, "GET", "https://"+eggs+"/", nil); err != nil {
		return err
	}
	var parts errgroup.Group
	for n := range pageParts {
		parts.Go(func() error { return ask(ctx, c, "GET", fmt.Sprint("https://", eggs, "/", n, ".jpg"), nil) })
	}
	return parts.Wait()
}

// times are how long Mia waits, in the middle of all tries.
type times struct{ list, up, down time.Duration }

// measure has Mia work every few seconds for a while, among a hundred visitors from a network if one is given.
func (v *village) measure(what string, mia *http.Client, network string, span time.Duration) times {
	v.t.Helper()
	ctx, end := context.WithTimeout(v.t.Context(), span)
	defer end()
	if network != "" {
		defer v.crowd(ctx, network, span)()
	}
	var took [3][]time.Duration
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(3 * time.Second) // a person on a real line
		for i, do := range []struct {
			method, path string
			body         []byte
		}{{"PROPFIND", "", nil}, {"PUT", "small", noise(100_000)}, {"GET", "large", nil}} {
			begun := time.Now()
			for try := 1; ; try++ {
				err := ask(v.t.Context(), mia, do.method, pages+"/dav/mia/"+do.path, do.body)
				if err == nil {
					break
				}
				if v.t.Logf("%s: %v", what, err); network != asAtHome || try == 5 {
					v.t.FailNow()
				}
			}
			if ctx.Err() == nil || n == 0 { // else the visitors have left meanwhile
				took[i] = append(took[i], time.Since(begun))
			}
		}
	}
	v.t.Logf("%s: Mia's list %s; upload of 100 KB %s; download of 2 MB %s", what, spread(took[0]), spread(took[1]), spread(took[2]))
	return times{middle(took[0]), middle(took[1]), middle(took[2])}
}

// crowd has a hundred visit until ctx ends; tell waits for them, and says what they got.
func (v *village) crowd(ctx context.Context, network string, span time.Duration) (tell func()) {
	var mu sync.Mutex // guards both
	var took []time.Duration
	var failed []error
	var all sync.WaitGroup
	for n := range 100 {
		all.Go(func() {
			for begun := time.Now(); ctx.Err() == nil; begun = time.Now() {
				err := v.visit(ctx, fmt.Sprint(network, n+1))
				mu.Lock()
				if err == nil {
					took = append(took, time.Since(begun))
				} else if ctx.Err() == nil {
					failed = append(failed, err)
				}
				mu.Unlock()
				time.Sleep(lookEvery)
			}
		})
	}
	return func() {
		all.Wait()
		v.t.Logf("visitors got %d whole pages in %v (%.1f Mbit/s), each after %s; %d failed",
			len(took), span, float64(len(took)*pageParts*partBytes*8)/1e6/span.Seconds(), spread(took), len(failed))
		if network == strangers && (len(took) < 100 || len(failed) > 0) {
			v.t.Errorf("visitors were not served: %v", failed[:min(len(failed), 3)])
		}
	}
}

func middle(list []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(list))[len(list)/2]
}

func spread(list []time.Duration) string {
	if len(list) == 0 {
		return "never"
	}
	return fmt.Sprintf("%.2f s (%.2f at worst of %d)", middle(list).Seconds(), slices.Max(list).Seconds(), len(list))
}

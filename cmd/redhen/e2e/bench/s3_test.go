//go:build bench

package bench

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/buckets/bucketapi"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

const (
	benchBucket     = "eggs"
	smallObjectSize = 1000
	s3Samples       = 15
	s3PageSize      = 1000
)

// s3Client is a client for one bucket at one house.
type s3Client struct {
	bucketURL, keyID, secret string
	httpClient               *http.Client
}

// do sends a signed request. The header arguments alternate between names and values.
func (c s3Client) do(method, target string, body io.Reader, into io.Writer, header ...string) (http.Header, error) {
	req, err := http.NewRequest(method, c.bucketURL+target, body)
	if err != nil {
		return nil, err
	}
	if sized, ok := body.(*io.LimitedReader); ok {
		req.ContentLength = sized.N
	}
	for h := range slices.Chunk(header, 2) {
		req.Header.Set(h[0], h[1])
	}
	s3test.Sign(req, c.keyID, c.secret)
	return doRequest(c.httpClient, req, into)
}

func (c s3Client) get(target string, into io.Writer) error {
	_, err := c.do(http.MethodGet, target, nil, into)
	return err
}

func (c s3Client) putSmall(key string, header ...string) error {
	_, err := c.do(http.MethodPut, "/"+key, randomData(smallObjectSize), io.Discard, header...)
	return err
}

// newBucket creates a bucket in all houses, and returns a client at each of them.
func (c testCircle) newBucket(t *testing.T) (clients []s3Client) {
	client, keeper := c.boxes[0].Client, "keeper-"+c.boxes[0].name
	eventually(t, func() error { // a new circle raises its format level first
		_, err := bucketapi.CreateBucket.Call(t.Context(), client, bucketapi.CreateBucketRequest{As: keeper, Name: benchBucket})
		return err
	})
	key, err := bucketapi.CreateAccessKey.Call(t.Context(), client, bucketapi.AccessKeyRequest{As: keeper, Bucket: benchBucket})
	must(t, err)
	c.waitUntilReplicated(t)
	for _, b := range c.boxes {
		clients = append(clients, s3Client{b.URL() + "/" + benchBucket, key.ID, key.Secret, newHTTPClient()})
	}
	return clients
}

// medianLatency lets the clients take turns at request. It returns the median latency of the
// slowest client in milliseconds.
func medianLatency(t *testing.T, request func(s3Client) error, clients ...s3Client) (slowest float64) {
	samples := make([][]time.Duration, len(clients))
	for range s3Samples {
		for i, c := range clients {
			samples[i] = append(samples[i], timeCall(func() { must(t, request(c)) }))
		}
	}
	for i, c := range clients {
		t.Log(c.bucketURL, median(samples[i]))
		slowest = max(slowest, milliseconds(median(samples[i])))
	}
	return slowest
}

// TestS3_SmallObjects measures the latency of writing and reading 1 kB, next to Garage.
func TestS3_SmallObjects(t *testing.T) {
	requireTools(t, "garage")
	runBesideIdle(t)
	circle := newThreeHouseCircle(t)
	houses, garage := circle.newBucket(t), newGarageBucket(t)
	put := func(c s3Client) error { return c.putSmall("note") }
	create := func(c s3Client) error { return c.putSmall(rand.Text(), "If-None-Match", "*") }
	get := func(c s3Client) error { return c.get("/note", io.Discard) }
	printMeasurement("s3_put", medianLatency(t, put, houses...), "ms", medianLatency(t, put, garage))
	printMeasurement("s3_put_conditional", medianLatency(t, create, houses...), "ms", medianLatency(t, create, garage))
	garageGet := medianLatency(t, get, garage)
	printMeasurement("s3_get", medianLatency(t, get, houses...), "ms", garageGet)
	service := circle.startService(t)
	must(t, put(service))
	printMeasurement("s3_get_by_service", medianLatency(t, get, service), "ms", garageGet)
}

// startService starts a runner at the first house, and returns a client with the endpoint and the
// key that the runner gives to its program.
func (c testCircle) startService(t *testing.T) s3Client {
	const script = `echo $AWS_ENDPOINT_URL/$REDHEN_BUCKET $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY >"$0"; exec sleep 600`
	b, dir := c.boxes[0], t.TempDir()
	_, err := serviceapi.CreateService.Call(t.Context(), b.Client, serviceapi.CreateServiceRequest{Service: "toots", As: "keeper-" + b.name, ServiceSettings: serviceapi.ServiceSettings{}})
	must(t, err)
	token, err := serviceapi.AddRunnerToken.Call(t.Context(), b.Client, serviceapi.RunnerTokenRequest{Service: "toots", As: "keeper-" + b.name})
	must(t, err)
	c.waitUntilReplicated(t)
	tokenFile, settingsFile := filepath.Join(dir, "token"), filepath.Join(dir, "settings")
	must(t, os.WriteFile(tokenFile, []byte(token.Token), 0o600))
	runCommands(t, "ip link set lo up")
	runner := exec.Command(*programFlag, "service", "run", "toots", "--token-file", tokenFile, "--box", b.URL(), "--port", "3000", "--dir", dir, "--", "sh", "-c", script, settingsFile)
	must(t, runner.Start())
	t.Cleanup(func() {
		runner.Process.Signal(syscall.SIGTERM)
		runner.Wait()
	})
	client := s3Client{httpClient: newHTTPClient()}
	eventually(t, func() error {
		settings, readErr := os.ReadFile(settingsFile)
		_, err := fmt.Sscan(string(settings), &client.bucketURL, &client.keyID, &client.secret)
		return cmp.Or(readErr, err)
	})
	return client
}

// TestS3_List measures a page of 1,000 keys or prefixes in a bucket of 1,000,000 keys. Garage can be
// filled only by requests, so its bucket has just one key for each prefix.
func TestS3_List(t *testing.T) {
	requireTools(t, "garage")
	const keysPerPrefix = millionFiles / s3PageSize
	keyOf := func(n int) string { return fmt.Sprintf("%04d/%07d", n/keysPerPrefix, n) }
	houses, garage := newThreeHouseCircle(t).newMillionKeyBucket(t, keyOf), newGarageBucket(t)
	var group errgroup.Group
	group.SetLimit(64)
	for n := range s3PageSize {
		group.Go(func() error {
			_, err := garage.do(http.MethodPut, "/"+keyOf(n*keysPerPrefix), nil, io.Discard)
			return err
		})
	}
	must(t, group.Wait())
	for _, row := range []struct{ name, query, element string }{{"s3_list", "", "<Contents>"}, {"s3_list_delimiter", "&delimiter=%2F", "<CommonPrefixes>"}} {
		list := func(c s3Client) error {
			var page strings.Builder
			err := c.get("?list-type=2"+row.query, &page)
			if n := strings.Count(page.String(), row.element); err == nil && n != s3PageSize {
				err = fmt.Errorf("%s lists %d entries", c.bucketURL, n)
			}
			return err
		}
		printMeasurement(row.name, medianLatency(t, list, houses...), "ms", medianLatency(t, list, garage))
	}
}

// newMillionKeyBucket is like newBucket, but generates 1,000,000 objects in each box's state file.
func (c testCircle) newMillionKeyBucket(t *testing.T, keyOf func(int) string) []s3Client {
	before := c.stateFiles(t)
	clients := c.newBucket(t)
	added := slices.DeleteFunc(c.stateFiles(t), func(path string) bool { return slices.Contains(before, path) })
	if len(added) != len(c.boxes) {
		t.Fatalf("the bucket's state files are %q", added)
	}
	c.whileStopped(t, func() {
		must(t, raftnodetest.AddGeneratedObjectsToState(added[0], millionFiles, keyOf))
		debug.FreeOSMemory()
		for _, path := range added[1:] {
			runCommands(t, "cp %[1]s %[2]s\ncp %[1]s %[2]s%[3]s", added[0], path, statedir.SuffixStateBackup)
		}
	})
	for _, client := range clients {
		eventually(t, func() error { return client.get("/"+keyOf(millionFiles-1), io.Discard) })
	}
	c.waitUntilReplicated(t)
	return clients
}

// whileStopped stops all boxes at the same log index, calls fn and starts them again. It disconnects
// the houses first, because a box that stops would otherwise cause an election and a new log entry.
func (c testCircle) whileStopped(t *testing.T, fn func()) {
	time.Sleep(3 * time.Second) // lets every replica of a new space apply the space's initial entries
	for _, b := range c.boxes {
		c.SetBlackholed(b.publicAddr, true)
	}
	var stops sync.WaitGroup
	for _, b := range c.boxes {
		stops.Go(b.Stop)
	}
	stops.Wait()
	fn()
	for _, b := range c.boxes {
		c.SetBlackholed(b.publicAddr, false)
		b.startProcess(t)
	}
}

// stateFiles returns the paths of the state files of all replicas in the circle.
func (c testCircle) stateFiles(t *testing.T) (paths []string) {
	for _, b := range c.boxes {
		found, err := filepath.Glob(filepath.Join(b.StateDir, statedir.ShardsDir, "*.db"))
		must(t, err)
		paths = append(paths, found...)
	}
	return paths
}

// TestS3_Multipart measures a multipart upload of 200 MiB, next to Garage. Both mostly wait for
// their own simulated uplink, so they run at the same time.
func TestS3_Multipart(t *testing.T) {
	requireTools(t, "garage")
	runBesideIdle(t)
	var group errgroup.Group
	var seconds [2]float64
	for i, c := range []s3Client{newThreeHouseCircle(t).newBucket(t)[0], newGarageBucket(t)} {
		group.Go(func() (err error) {
			seconds[i] = timeCall(func() { err = c.putMultipart("/video") }).Seconds()
			return err
		})
	}
	must(t, group.Wait())
	printMeasurement("s3_multipart", seconds[0], "s", seconds[1])
}

// putMultipart uploads largeFileSize bytes with the default settings of the AWS CLI.
func (c s3Client) putMultipart(path string) error {
	const partSize, connections = 8 << 20, 10
	var response bytes.Buffer
	var created struct {
		ID string `xml:"UploadId"`
	}
	_, err := c.do(http.MethodPost, path+"?uploads", nil, &response)
	if err := cmp.Or(err, xml.Unmarshal(response.Bytes(), &created)); err != nil {
		return err
	}
	upload, parts := path+"?uploadId="+created.ID, make([]string, largeFileSize/partSize)
	var group errgroup.Group
	group.SetLimit(connections)
	for i := range parts {
		group.Go(func() error {
			header, err := c.do(http.MethodPut, fmt.Sprint(upload, "&partNumber=", i+1), randomData(partSize), io.Discard)
			parts[i] = fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, header.Get("ETag"))
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	response.Reset()
	_, err = c.do(http.MethodPost, upload, strings.NewReader("<CompleteMultipartUpload>"+strings.Join(parts, "")+"</CompleteMultipartUpload>"), &response)
	if err == nil && !strings.Contains(response.String(), "<ETag>") {
		err = fmt.Errorf("complete the upload: %s", response.String())
	}
	return err
}

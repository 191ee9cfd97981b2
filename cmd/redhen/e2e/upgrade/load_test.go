//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
)

// davClient is somebody's files at one box.
type davClient struct{ baseURL, login string }

func (c *testCircle) newDAVClient(box, owner int) davClient {
	return davClient{c.boxes[box].URL(), keeperLogin(owner)}
}

// davResponse is what came back; the code is 0 where nothing did.
type davResponse struct {
	statusCode int
	body       string
	header     http.Header
}

func (d davClient) fileURL(path string) string {
	return d.baseURL + (&url.URL{Path: "/dav/" + d.login + "/" + path}).EscapedPath()
}

func (d davClient) requestFile(method, path, body string, header ...string) davResponse {
	return d.requestURL(method, d.fileURL(path), body, header...)
}

func (d davClient) requestURL(method, address, body string, header ...string) davResponse {
	req, err := http.NewRequest(method, address, strings.NewReader(body))
	if err != nil {
		return davResponse{body: err.Error()}
	}
	req.SetBasicAuth(d.login, password)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return davResponse{body: err.Error()}
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return davResponse{body: err.Error()}
	}
	return davResponse{resp.StatusCode, string(b), resp.Header}
}

// writeFiles puts files that have their names for content.
func (c *testCircle) writeFiles(d davClient, names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.retryUntilOK(func() error {
			if a := d.requestFile("PUT", name, name); a.statusCode/100 != 2 {
				return fmt.Errorf("PUT %s: %d %s", d.fileURL(name), a.statusCode, a.body)
			}
			return nil
		})
	}
}

// fileContents are contents by path; empty: there is none.
type fileContents map[string]string

// checkFiles says in what a door differs from the files.
func (d davClient) checkFiles(dir string, want fileContents) error {
	for name, content := range want {
		a := d.requestFile("GET", dir+name, "")
		if content == "" && a.statusCode != http.StatusNotFound || content != "" && a.body != content {
			return fmt.Errorf("%s: %d %.80q, want %q", d.fileURL(dir+name), a.statusCode, a.body, content)
		}
	}
	return nil
}

// The names and bodies of a round.
const (
	firstFile, nestedFile, scratchFile = "Größe.txt", "ılık/İzmir.txt", "Işık.txt"
	movedFile                          = "Fuß/İzmir.txt"

	lockRequestBody = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	proppatchBody   = `<propertyupdate xmlns="DAV:"><set><prop><hen xmlns="urn:x">speckled</hen></prop></set></propertyupdate>`
)

// writeRound is what a person does in a folder of their own, step by step, until a box fails to answer.
type writeRound struct {
	davClient
	t   *testing.T
	dir string

	ackedFiles    fileContents // by what was answered
	possibleFiles fileContents // with the step that was not; nil: all were
	hasProperty   bool         // was set
}

// runStep sends a request that is to be answered with a code, and to change files.
func (r *writeRound) runStep(want int, change fileContents, method, name, body string, header ...string) http.Header {
	if r.possibleFiles != nil {
		return nil
	}
	after := fileContents{}
	for _, name := range []string{firstFile, nestedFile, scratchFile, movedFile} {
		after[name] = r.ackedFiles[name]
		if content, ok := change[name]; ok {
			after[name] = content
		}
	}
	a := r.requestFile(method, r.dir+name, body, header...)
	if a.statusCode == want {
		r.ackedFiles = after
		return a.header
	}
	if r.possibleFiles = after; a.statusCode != 0 && a.statusCode != http.StatusServiceUnavailable {
		r.t.Errorf("%s: %s %s %q: %d %s, want %d", time.Now().Format(time.StampMilli), method, r.fileURL(r.dir+name), header, a.statusCode, a.body, want)
	}
	return nil
}

// runAllSteps goes through all kinds of writes, and reports whether each was answered.
func (r *writeRound) runAllSteps(locks bool) bool {
	a, b, c := "a of "+r.dir, "b of "+r.dir, "c of "+r.dir
	r.runStep(201, nil, "MKCOL", "", "")
	r.runStep(201, nil, "MKCOL", "ılık", "")
	tag := r.runStep(201, fileContents{firstFile: a}, "PUT", firstFile, a, "If-None-Match", "*").Get("ETag")
	r.runStep(204, fileContents{firstFile: b}, "PUT", firstFile, b, "If-Match", tag)
	r.runStep(412, nil, "PUT", firstFile, c, "If-Match", tag)
	r.runStep(201, fileContents{scratchFile: b}, "COPY", firstFile, "", "Destination", r.fileURL(r.dir+scratchFile))
	r.runStep(201, fileContents{scratchFile: "", nestedFile: b}, "MOVE", scratchFile, "", "Destination", r.fileURL(r.dir+nestedFile))
	r.runStep(201, fileContents{nestedFile: "", movedFile: b}, "MOVE", "ılık", "", "Destination", r.fileURL(r.dir+"Fuß"))
	r.hasProperty = r.runStep(207, nil, "PROPPATCH", movedFile, proppatchBody) != nil
	r.runStep(201, fileContents{scratchFile: a}, "PUT", scratchFile, a)
	r.runStep(204, fileContents{scratchFile: ""}, "DELETE", scratchFile, "")
	if locks {
		token := r.runStep(200, nil, "LOCK", firstFile, lockRequestBody).Get("Lock-Token")
		r.runStep(423, nil, "PUT", firstFile, a)
		r.runStep(204, fileContents{firstFile: c}, "PUT", firstFile, c, "If", "("+token+")")
		r.runStep(201, fileContents{firstFile: "", scratchFile: c}, "MOVE", firstFile, "", "Destination", r.fileURL(r.dir+scratchFile), "If", "("+token+")") // the levels differ in what becomes of the lock
		token = r.runStep(200, nil, "LOCK", movedFile, lockRequestBody).Get("Lock-Token")
		r.runStep(204, nil, "UNLOCK", movedFile, "", "Lock-Token", token)
	}
	return r.possibleFiles == nil
}

// verifyAt says what a box lacks of the round.
func (r *writeRound) verifyAt(b *boxproc.Box) error {
	d := davClient{b.URL(), r.login}
	if err := d.checkFiles(r.dir, r.ackedFiles); err != nil && (r.possibleFiles == nil || d.checkFiles(r.dir, r.possibleFiles) != nil) {
		return err
	}
	if r.hasProperty && !strings.Contains(d.requestFile("PROPFIND", r.dir+movedFile, "", "Depth", "0").body, "speckled") {
		return fmt.Errorf("%s lacks its property", d.fileURL(r.dir+movedFile))
	}
	return nil
}

// workload is a person at each box, who plays round after round in everybody's files.
type workload struct {
	circle    *testCircle
	stopFuncs []func() // by box; each waits for the round that is under way

	roundLock sync.RWMutex // read-held for each round

	mu                sync.Mutex // guards what follows
	rounds            []*writeRound
	lastCompleteRound map[davClient]time.Time // when the last round began of which all was answered
}

func (circle *testCircle) startWorkload() *workload {
	l, houses := &workload{circle: circle, lastCompleteRound: map[davClient]time.Time{}}, len(circle.boxes)
	for i, b := range circle.boxes {
		ctx, end := context.WithCancel(circle.t.Context())
		var user sync.WaitGroup
		l.stopFuncs = append(l.stopFuncs, func() { end(); user.Wait() })
		user.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				l.runRound(davClient{b.URL(), keeperLogin(n % houses)}, fmt.Sprintf("Straße %d-%d/", i, n), true)
				time.Sleep(300 * time.Millisecond) // a person's pace
			}
		})
	}
	circle.t.Cleanup(l.stop)
	return l
}

func (l *workload) runRound(d davClient, dir string, locks bool) bool {
	l.roundLock.RLock()
	defer l.roundLock.RUnlock()
	r, started := &writeRound{davClient: d, t: l.circle.t, dir: dir}, time.Now()
	complete := r.runAllSteps(locks)
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.ackedFiles != nil {
		l.rounds = append(l.rounds, r)
	}
	if complete {
		l.lastCompleteRound[d] = started
	}
	return complete
}

// waitForProgress waits until each of the boxes has served a whole round in each space, from now on.
func (l *workload) waitForProgress(boxes ...*boxproc.Box) {
	l.circle.t.Helper()
	since := time.Now()
	for _, b := range boxes {
		for owner := range l.stopFuncs {
			l.circle.waitUntil(b.StateDir+" serves "+keeperLogin(owner), func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.lastCompleteRound[davClient{b.URL(), keeperLogin(owner)}].After(since)
			})
		}
	}
}

func (l *workload) stop() {
	for _, end := range l.stopFuncs {
		end()
	}
}

// stopAndVerify stops the load, and sees that boxes have all that was answered. One that catches up
// answers from its own copy meanwhile: so a write may be late, but not stay away.
func (l *workload) stopAndVerify(boxes ...*boxproc.Box) {
	l.circle.t.Helper()
	l.stop()
	for _, b := range boxes {
		for _, r := range l.rounds {
			l.circle.retryUntilOK(func() error { return r.verifyAt(b) })
		}
	}
	l.circle.t.Logf("%d rounds of writes are at %d boxes", len(l.rounds), len(boxes))
}

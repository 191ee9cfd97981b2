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

// door is somebody's files at one box.
type door struct{ at, login string }

func (c *circle) door(box, whose int) door { return door{c.boxes[box].URL(), keeper(whose)} }

// answer is what came back; the code is 0 where nothing did.
type answer struct {
	code   int
	body   string
	header http.Header
}

func (d door) url(path string) string {
	return d.at + (&url.URL{Path: "/dav/" + d.login + "/" + path}).EscapedPath()
}

func (d door) do(method, path, body string, header ...string) answer {
	return d.send(method, d.url(path), body, header...)
}

func (d door) send(method, address, body string, header ...string) answer {
	req, err := http.NewRequest(method, address, strings.NewReader(body))
	if err != nil {
		return answer{body: err.Error()}
	}
	req.SetBasicAuth(d.login, password)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{resp.StatusCode, string(b), resp.Header}
}

// writes puts files that have their names for content.
func (c *circle) writes(d door, names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.soon(func() error {
			if a := d.do("PUT", name, name); a.code/100 != 2 {
				return fmt.Errorf("PUT %s: %d %s", d.url(name), a.code, a.body)
			}
			return nil
		})
	}
}

// files are contents by path; empty: there is none.
type files map[string]string

// shows says in what a door differs from the files.
func (d door) shows(dir string, want files) error {
	for name, content := range want {
		a := d.do("GET", dir+name, "")
		if content == "" && a.code != http.StatusNotFound || content != "" && a.body != content {
			return fmt.Errorf("%s: %d %.80q, want %q", d.url(dir+name), a.code, a.body, content)
		}
	}
	return nil
}

// The names and bodies of a round.
const (
	one, two, three = "Größe.txt", "ılık/İzmir.txt", "Işık.txt"
	moved           = "Fuß/İzmir.txt"

	lockInfo = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	property = `<propertyupdate xmlns="DAV:"><set><prop><hen xmlns="urn:x">speckled</hen></prop></set></propertyupdate>`
)

// round is what a person does in a folder of their own, step by step, until a box fails to answer.
type round struct {
	door
	t   *testing.T
	dir string

	kept     files // by what was answered
	perhaps  files // with the step that was not; nil: all were
	property bool  // was set
}

// step sends a request that is to be answered with a code, and to change files.
func (r *round) step(want int, change files, method, name, body string, header ...string) http.Header {
	if r.perhaps != nil {
		return nil
	}
	after := files{}
	for _, name := range []string{one, two, three, moved} {
		after[name] = r.kept[name]
		if content, ok := change[name]; ok {
			after[name] = content
		}
	}
	a := r.do(method, r.dir+name, body, header...)
	if a.code == want {
		r.kept = after
		return a.header
	}
	if r.perhaps = after; a.code != 0 && a.code != http.StatusServiceUnavailable {
		r.t.Errorf("%s: %s %s %q: %d %s, want %d", time.Now().Format(time.StampMilli), method, r.url(r.dir+name), header, a.code, a.body, want)
	}
	return nil
}

// play goes through all kinds of writes, and reports whether each was answered.
func (r *round) play(locks bool) bool {
	a, b, c := "a of "+r.dir, "b of "+r.dir, "c of "+r.dir
	r.step(201, nil, "MKCOL", "", "")
	r.step(201, nil, "MKCOL", "ılık", "")
	tag := r.step(201, files{one: a}, "PUT", one, a, "If-None-Match", "*").Get("ETag")
	r.step(204, files{one: b}, "PUT", one, b, "If-Match", tag)
	r.step(412, nil, "PUT", one, c, "If-Match", tag)
	r.step(201, files{three: b}, "COPY", one, "", "Destination", r.url(r.dir+three))
	r.step(201, files{three: "", two: b}, "MOVE", three, "", "Destination", r.url(r.dir+two))
	r.step(201, files{two: "", moved: b}, "MOVE", "ılık", "", "Destination", r.url(r.dir+"Fuß"))
	r.property = r.step(207, nil, "PROPPATCH", moved, property) != nil
	r.step(201, files{three: a}, "PUT", three, a)
	r.step(204, files{three: ""}, "DELETE", three, "")
	if locks {
		token := r.step(200, nil, "LOCK", one, lockInfo).Get("Lock-Token")
		r.step(423, nil, "PUT", one, a)
		r.step(204, files{one: c}, "PUT", one, c, "If", "("+token+")")
		r.step(201, files{one: "", three: c}, "MOVE", one, "", "Destination", r.url(r.dir+three), "If", "("+token+")") // the levels differ in what becomes of the lock
		token = r.step(200, nil, "LOCK", moved, lockInfo).Get("Lock-Token")
		r.step(204, nil, "UNLOCK", moved, "", "Lock-Token", token)
	}
	return r.perhaps == nil
}

// isAt says what a box lacks of the round.
func (r *round) isAt(b *boxproc.Box) error {
	d := door{b.URL(), r.login}
	if err := d.shows(r.dir, r.kept); err != nil && (r.perhaps == nil || d.shows(r.dir, r.perhaps) != nil) {
		return err
	}
	if r.property && !strings.Contains(d.do("PROPFIND", r.dir+moved, "", "Depth", "0").body, "speckled") {
		return fmt.Errorf("%s lacks its property", d.url(r.dir+moved))
	}
	return nil
}

// load is a person at each box, who plays round after round in everybody's files.
type load struct {
	c    *circle
	ends []func() // by box; each waits for the round that is under way

	playing sync.RWMutex // read-held for each round

	mu     sync.Mutex // guards what follows
	rounds []*round
	whole  map[door]time.Time // when the last round began of which all was answered
}

func (c *circle) load() *load {
	l, houses := &load{c: c, whole: map[door]time.Time{}}, len(c.boxes)
	for i, b := range c.boxes {
		ctx, end := context.WithCancel(c.t.Context())
		var person sync.WaitGroup
		l.ends = append(l.ends, func() { end(); person.Wait() })
		person.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				l.play(door{b.URL(), keeper(n % houses)}, fmt.Sprintf("Straße %d-%d/", i, n), true)
				time.Sleep(300 * time.Millisecond) // a person's pace
			}
		})
	}
	c.t.Cleanup(l.stop)
	return l
}

func (l *load) play(d door, dir string, locks bool) bool {
	l.playing.RLock()
	defer l.playing.RUnlock()
	r, begun := &round{door: d, t: l.c.t, dir: dir}, time.Now()
	whole := r.play(locks)
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.kept != nil {
		l.rounds = append(l.rounds, r)
	}
	if whole {
		l.whole[d] = begun
	}
	return whole
}

// goesOn waits until each of the boxes has served a whole round in each space, from now on.
func (l *load) goesOn(boxes ...*boxproc.Box) {
	l.c.t.Helper()
	since := time.Now()
	for _, b := range boxes {
		for whose := range l.ends {
			l.c.until(b.Dir+" serves "+keeper(whose), func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.whole[door{b.URL(), keeper(whose)}].After(since)
			})
		}
	}
}

func (l *load) stop() {
	for _, end := range l.ends {
		end()
	}
}

// isAt stops the load, and sees that boxes have all that was answered. One that catches up
// answers from its own copy meanwhile: so a write may be late, but not stay away.
func (l *load) isAt(boxes ...*boxproc.Box) {
	l.c.t.Helper()
	l.stop()
	for _, b := range boxes {
		for _, r := range l.rounds {
			l.c.soon(func() error { return r.isAt(b) })
		}
	}
	l.c.t.Logf("%d rounds of writes are at %d boxes", len(l.rounds), len(boxes))
}

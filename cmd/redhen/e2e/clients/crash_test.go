//go:build e2e

package clients

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"
)

// Parameters of the crash tests. The time limit allows for a slow machine.
const (
	maxFailoverTime = 2 * time.Minute // until another box acknowledges a write
	largeUploadSize = 96 << 20
)

// pausedUpload is a PUT request whose body pauses halfway.
type pausedUpload struct {
	halfSent chan struct{} // closed when the first half has been sent
	resume   chan struct{} // the test closes it to send the rest
	response davResponse
	err      error
	hash     fileHash
	done     chan struct{}
}

// startPausedUpload sends the first half of a file to box i. It sends the rest after the resume
// channel is closed.
func (c *testCircle) startPausedUpload(i int, file string, seed uint64) *pausedUpload {
	u := &pausedUpload{halfSent: make(chan struct{}), resume: make(chan struct{}), done: make(chan struct{})}
	src := newSeededReader(seed, largeUploadSize)
	body := io.MultiReader(io.LimitReader(src, largeUploadSize/2), &pauseReader{upload: u}, src)
	go func() { // exits when the request ends
		defer close(u.done)
		u.response, u.err = c.davRequest(context.WithoutCancel(c.ctx), i, http.MethodPut, file, body)
		u.hash = src.hash()
	}()
	return u
}

// pauseReader is an empty reader that blocks its caller until the upload is resumed.
type pauseReader struct{ upload *pausedUpload }

func (r *pauseReader) Read([]byte) (int, error) {
	close(r.upload.halfSent)
	<-r.upload.resume
	return 0, io.EOF
}

// TestCrash_OfReceivingBoxDuringUpload kills the box to which a client is uploading. The client
// must see a broken connection, and no partial file may exist. The same upload to another box must
// work at once.
func TestCrash_OfReceivingBoxDuringUpload(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	before := c.putFile(1, "kept before.bin", 1, 3<<20)
	c.waitUntilReplicated(1)
	up := c.startPausedUpload(0, "film.mkv", 2)
	<-up.halfSent
	c.boxes[0].Kill()
	close(up.resume)
	<-up.done
	if up.err == nil {
		t.Errorf("the client was answered by a box that is off: %v", up.response)
	}
	t.Logf("the client sees: %v", up.err)
	for _, i := range []int{1, 2} {
		if a, err := c.davRequest(c.ctx, i, http.MethodGet, "film.mkv", nil); err != nil || a.statusCode != http.StatusNotFound {
			t.Errorf("half a file is there: %v, %v", a, err)
		}
	}
	began := time.Now()
	again := c.putFile(1, "film.mkv", 2, largeUploadSize)
	if took := time.Since(began); took > maxFailoverTime {
		t.Errorf("the upload to another box took %v, at most %v", took, maxFailoverTime)
	}
	t.Logf("the same upload at another box: %v, kept in %d houses", again, again.copies())
	c.eventually("the file is kept in two houses", func(context.Context) error {
		for _, s := range c.statusReport(1).Spaces { // find the user's space by name, because the list has no fixed order
			if s.Name == testUser && (s.UnreplicatedWrites > 0 || len(s.HousesWithCompleteCopy) < 2) {
				return fmt.Errorf("%+v", s)
			}
		}
		return nil
	})
	c.waitUntilSettled(1, 2)
	c.wantFile(2, "film.mkv", again.hash)
	c.restartBox(0)
	c.waitUntilReplicated(0)
	for i := range c.boxes {
		c.wantFile(i, "film.mkv", again.hash)
		c.wantFile(i, "kept before.bin", before.hash)
		if got := c.hashRemoteTree(i, ""); len(got) != 2 {
			t.Errorf("%s has %v, want two files", boxNames()[i], got)
		}
	}
}

// TestCrash_OfOtherBoxDuringUpload kills each of the other two boxes in turn while a client is
// uploading to the first box. The client must not notice, whether the killed box is the leader or a
// follower.
func TestCrash_OfOtherBoxDuringUpload(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	for round, killed := range []int{1, 2} {
		file := fmt.Sprintf("film %d.mkv", round)
		up := c.startPausedUpload(0, file, uint64(round))
		<-up.halfSent
		c.boxes[killed].Kill()
		began := time.Now()
		close(up.resume)
		<-up.done
		if up.err != nil || up.response.statusCode != http.StatusCreated {
			t.Fatalf("without %s: %v, %v", boxNames()[killed], up.response, up.err)
		}
		t.Logf("%s goes: answered %.1f s later, kept in %d houses", boxNames()[killed], time.Since(began).Seconds(), up.response.copies())
		if took := time.Since(began); took > maxFailoverTime {
			t.Errorf("answered %v after the plug was pulled, at most %v", took, maxFailoverTime)
		}
		c.wantFile(0, file, up.hash)
		if up.response.copies() > 1 { // the other surviving box need only have the file if the response reported more than one copy
			c.waitUntilSettled(0, 3-killed)
			c.wantFile(3-killed, file, up.hash)
		}
		c.restartBox(killed)
		c.waitUntilReplicated(0)
		c.wantFile(killed, file, up.hash)
		c.wantFile(3-killed, file, up.hash)
	}
}

// ackedWrite records a file whose upload a box has acknowledged.
type ackedWrite struct {
	hash   fileHash
	copies int
}

// TestCrash_OfAllBoxesKeepsAcknowledgedWrites kills all boxes at once while clients write to every
// box. Writes that were acknowledged with two or more copies must exist after the restart. Writes
// that were acknowledged with one copy must exist too, because no disk was lost.
func TestCrash_OfAllBoxesKeepsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	rounds, loadDuration := 3, 4*time.Second // loadDuration is a minimum; writing continues until some write is stored in two houses
	c := newCircle(t, 3)
	all := map[string]ackedWrite{}
	for round := range rounds {
		fresh := c.writeThenKillAll(t, round, loadDuration)
		for i := range c.boxes {
			c.restartBox(i)
		}
		c.waitUntilReplicated(0)
		countByCopies := map[int]int{}
		for file, w := range fresh {
			all[file] = w
			countByCopies[w.copies]++
		}
		t.Logf("round %d: answered as kept in 1, 2, 3 houses: %d, %d, %d writes", round, countByCopies[1], countByCopies[2], countByCopies[3])
		if countByCopies[2]+countByCopies[3] == 0 {
			t.Error("nothing was kept in two houses: this proves nothing")
		}
	}
	for i := range c.boxes {
		got := c.hashRemoteTree(i, "")
		for file, w := range all {
			if actual := got[file]; actual != w.hash {
				t.Errorf("%s, answered as kept in %d houses: %x at %s, want %x", file, w.copies, actual[:4], boxNames()[i], w.hash[:4])
			}
		}
	}
}

// writeThenKillAll writes small and large files to every box for a while, and then kills all boxes
// at once. It returns the writes that were acknowledged.
func (c *testCircle) writeThenKillAll(t testing.TB, round int, loadDuration time.Duration) map[string]ackedWrite {
	t.Helper()
	ctx, cancel := context.WithCancel(c.ctx)
	var mu sync.Mutex
	acked := map[string]ackedWrite{}
	durable := make(chan struct{})
	var once sync.Once
	var writers sync.WaitGroup
	for w := range 2 * len(c.boxes) {
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				file := fmt.Sprintf("round %d writer %d file %d", round, w, n)
				seed := uint64(round*1_000_000 + w*10_000 + n)
				src := newSeededReader(seed, []int64{100, 40_000, 2_500_000}[n%3])
				a, err := c.davRequest(ctx, w%len(c.boxes), http.MethodPut, file, src)
				if err != nil || a.statusCode != http.StatusCreated {
					continue // the write was not acknowledged
				}
				mu.Lock()
				acked[file] = ackedWrite{src.hash(), a.copies()}
				mu.Unlock()
				if a.copies() > 1 {
					once.Do(func() { close(durable) })
				}
			}
		})
	}
	time.Sleep(loadDuration) // real time, because the boxes are real processes
	select {
	case <-durable:
	case <-time.After(waitTimeout):
	}
	var all sync.WaitGroup
	for _, b := range c.boxes {
		all.Go(b.Kill)
	}
	all.Wait()
	cancel()
	writers.Wait()
	return acked
}

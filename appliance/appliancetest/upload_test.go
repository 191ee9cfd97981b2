//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
)

// rateLimitedReader gives bytes at a rate, as a person's own slow line does.
type rateLimitedReader struct {
	r              io.Reader
	bytesPerSecond int // bytes per second
}

func (s rateLimitedReader) Read(b []byte) (int, error) {
	n, err := s.r.Read(b[:min(len(b), 64<<10)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(s.bytesPerSecond))
	return n, err
}

// backgroundUpload is an upload under way.
type backgroundUpload struct {
	result     space.WriteResult
	err        error
	done       chan struct{}
	finishedAt time.Time
}

// startUpload begins to upload a body to a box, at a rate.
func startUpload(box *appliancetest.Box, path string, body []byte, rate int) *backgroundUpload {
	s := &backgroundUpload{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.result, s.err = box.TryUpload(context.Background(), "zoe", path, rateLimitedReader{bytes.NewReader(body), rate}, int64(len(body)))
		s.finishedAt = time.Now()
	}()
	return s
}

func (s *backgroundUpload) wait(t *testing.T, timeout time.Duration) {
	t.Helper()
	select {
	case <-s.done:
	case <-time.After(timeout):
		t.Fatalf("the upload has no answer after %v", timeout)
	}
}

// checkFileAbsent ends the test when a box shows something at the path.
func checkFileAbsent(t *testing.T, b *appliancetest.Box, path string) {
	t.Helper()
	if _, err := b.TryRead(t.Context(), "zoe", path); !errors.Is(err, space.ErrNotFound) {
		t.Errorf("%s at %s: %v; want nothing there", path, b.Name, err)
	}
}

// The box at which a large file arrives is pulled away in the middle: whoever sends
// it gets an error, no house shows a part of it, and sending it again works.
func TestUpload_FailsCleanlyWhenReceivingBoxCrashes(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		body := randomBytes(7, 10<<20)
		s := startUpload(c.hill, "/film.mp4", body, 1<<20)
		time.Sleep(5 * time.Second)
		c.hill.Crash()
		s.wait(t, time.Minute)
		userErr := space.ExplainError(s.err)
		t.Logf("the answer: %v: %s", s.err, userErr)
		if s.err == nil {
			t.Errorf("answered %+v", s.result)
		}
		checkFileAbsent(t, c.oak, "/film.mp4")
		checkFileAbsent(t, c.mill, "/film.mp4")
		c.hill.Start()
		c.WaitForReplication(3, time.Minute)
		checkFileAbsent(t, c.hill, "/film.mp4")
		if a := c.hill.MustWrite("zoe", "/film.mp4", body); a.Copies < 2 || !a.Created || a.IsConflictCopy {
			t.Errorf("sent again: %+v", a)
		}
		for _, b := range c.Boxes() {
			b.WaitForFile("zoe", "/film.mp4", body, 30*time.Second)
		}
	})
}

// Another house, also the leader's, is pulled away in the middle: the upload goes on,
// is answered, and is kept in the two that are left.
func TestUpload_SurvivesCrashOfAnotherHouse(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		for i, crashed := range []*appliancetest.Box{c.mill, c.oak} {
			path, body := fmt.Sprintf("/film %d.mp4", i), randomBytes(byte(i), 10<<20)
			s := startUpload(c.hill, path, body, 1<<20)
			time.Sleep(9800 * time.Millisecond) // the last chunks are on their way
			crashed.Crash()
			s.wait(t, time.Minute)
			if s.err != nil || s.result.Copies < 1 {
				t.Errorf("without %s: %+v, %v", crashed.Name, s.result, s.err)
			}
			t.Logf("without %s: kept in %d houses", crashed.Name, s.result.Copies)
			crashed.Start()
			c.WaitForReplication(3, time.Minute)
			for _, b := range c.Boxes() {
				b.MustHaveFile("zoe", path, body)
			}
		}
	})
}

// The line of the house is cut in the middle of an upload: it is kept in this one
// house, which says so, and reaches the others by itself when the line is back.
func TestUpload_SurvivesUplinkOutage(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		body := randomBytes(7, 10<<20)
		s := startUpload(c.hill, "/film.mp4", body, 1<<20)
		time.Sleep(5 * time.Second)
		c.hillRouter.SetUnplugged(true)
		s.wait(t, time.Minute)
		if s.err != nil || s.result.Copies != 1 {
			t.Errorf("%+v, %v; want kept in one house", s.result, s.err)
		}
		c.hill.MustHaveFile("zoe", "/film.mp4", body)
		checkFileAbsent(t, c.mill, "/film.mp4")
		time.Sleep(time.Minute)
		c.hillRouter.SetUnplugged(false)
		t.Logf("elsewhere %v after the line was back", c.oak.WaitForFile("zoe", "/film.mp4", body, time.Minute))
		c.WaitForReplication(3, time.Minute)
		c.mill.MustHaveFile("zoe", "/film.mp4", body)
	})
}

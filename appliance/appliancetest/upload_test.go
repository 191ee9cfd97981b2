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
	"redhen/provision/testtier"
)

// rateLimitedReader delivers bytes at a fixed rate, like a user's slow connection.
type rateLimitedReader struct {
	r              io.Reader
	bytesPerSecond int
}

func (r rateLimitedReader) Read(b []byte) (int, error) {
	n, err := r.r.Read(b[:min(len(b), 64<<10)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(r.bytesPerSecond))
	return n, err
}

// backgroundUpload is an upload that runs in the background.
type backgroundUpload struct {
	result     space.WriteResult
	err        error
	done       chan struct{}
	finishedAt time.Time
}

// startUpload starts uploading body to a box as the user zoe, at rate bytes per second.
func startUpload(box *appliancetest.Box, path string, body []byte, rate int) *backgroundUpload {
	s := &backgroundUpload{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.result, s.err = box.TryUpload(context.Background(), "zoe", path, rateLimitedReader{bytes.NewReader(body), rate}, int64(len(body)))
		s.finishedAt = time.Now()
	}()
	return s
}

func (u *backgroundUpload) wait(t *testing.T, timeout time.Duration) {
	t.Helper()
	select {
	case <-u.done:
	case <-time.After(timeout):
		t.Fatalf("the upload has no answer after %v", timeout)
	}
}

// checkFileAbsent fails the test unless the path does not exist in zoe's space on box b.
func checkFileAbsent(t *testing.T, b *appliancetest.Box, path string) {
	t.Helper()
	if _, err := b.TryRead(t.Context(), "zoe", path); !errors.Is(err, space.ErrNotFound) {
		t.Errorf("%s at %s: %v; want nothing there", path, b.Name, err)
	}
}

// TestUpload_FailsCleanlyWhenReceivingBoxCrashes crashes the box that is receiving a large file in
// the middle of the upload. The client must get an error, no house may show a partial file, and a
// second upload must succeed.
func TestUpload_FailsCleanlyWhenReceivingBoxCrashes(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		body := appliancetest.RandomBytes(7, 10<<20)
		s := startUpload(c.Hill, "/film.mp4", body, 1<<20)
		time.Sleep(5 * time.Second)
		c.Hill.Crash()
		s.wait(t, time.Minute)
		userErr := space.ExplainError(s.err)
		t.Logf("the answer: %v: %s", s.err, userErr)
		if s.err == nil {
			t.Errorf("answered %+v", s.result)
		}
		checkFileAbsent(t, c.Oak, "/film.mp4")
		checkFileAbsent(t, c.Mill, "/film.mp4")
		c.Hill.Start()
		c.WaitForReplication(3, time.Minute)
		checkFileAbsent(t, c.Hill, "/film.mp4")
		if a := c.Hill.MustWrite("zoe", "/film.mp4", body); a.DurableCopyCount < 2 || !a.WasCreated || a.IsConflictCopy {
			t.Errorf("sent again: %+v", a)
		}
		for _, b := range c.Boxes() {
			b.WaitForFile("zoe", "/film.mp4", body, 30*time.Second)
		}
	})
}

// TestUpload_SurvivesCrashOfAnotherHouse crashes another house, including the leader's, in the
// middle of an upload. The upload must continue and succeed, and the file must reach every house.
func TestUpload_SurvivesCrashOfAnotherHouse(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		for i, crashed := range []*appliancetest.Box{c.Mill, c.Oak} {
			path, body := fmt.Sprintf("/film %d.mp4", i), appliancetest.RandomBytes(byte(i), 10<<20)
			s := startUpload(c.Hill, path, body, 1<<20)
			time.Sleep(9800 * time.Millisecond) // the last chunks are in transit
			crashed.Crash()
			s.wait(t, time.Minute)
			if s.err != nil || s.result.DurableCopyCount < 1 {
				t.Errorf("without %s: %+v, %v", crashed.Name, s.result, s.err)
			}
			t.Logf("without %s: kept in %d houses", crashed.Name, s.result.DurableCopyCount)
			crashed.Start()
			c.WaitForReplication(3, time.Minute)
			for _, b := range c.Boxes() {
				b.MustHaveFile("zoe", path, body)
			}
		}
	})
}

// TestUpload_SurvivesUplinkOutage cuts the uplink of a house in the middle of an upload. The house
// must store the file and report a single copy. The file must reach the other houses automatically
// once the uplink is back.
func TestUpload_SurvivesUplinkOutage(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		body := appliancetest.RandomBytes(7, 10<<20)
		s := startUpload(c.Hill, "/film.mp4", body, 1<<20)
		time.Sleep(5 * time.Second)
		c.HillRouter.SetUnplugged(true)
		s.wait(t, time.Minute)
		if s.err != nil || s.result.DurableCopyCount != 1 {
			t.Errorf("%+v, %v; want kept in one house", s.result, s.err)
		}
		c.Hill.MustHaveFile("zoe", "/film.mp4", body)
		checkFileAbsent(t, c.Mill, "/film.mp4")
		time.Sleep(time.Minute)
		c.HillRouter.SetUnplugged(false)
		t.Logf("elsewhere %v after the line was back", c.Oak.WaitForFile("zoe", "/film.mp4", body, time.Minute))
		c.WaitForReplication(3, time.Minute)
		c.Mill.MustHaveFile("zoe", "/film.mp4", body)
	})
}

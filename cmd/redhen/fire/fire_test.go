package fire

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

func TestGenerateSource_IsDeterministic(t *testing.T) {
	generate := func(seed uint64) *uploadSource {
		src, err := generateUploadFiles(t.TempDir(), Config{SmallFileCount: 60, LargeFileSize: 1 << 20}, rand.New(rand.NewPCG(seed, 0)))
		if err != nil {
			t.Fatal(err)
		}
		return src
	}
	one, same, other := generate(1), generate(1), generate(2)
	if len(one.paths) != 61 || one.totalBytes < 1<<20 {
		t.Errorf("source has %d files of %d bytes", len(one.paths), one.totalBytes)
	}
	for _, p := range one.paths {
		if one.hashes[p] != same.hashes[p] {
			t.Errorf("%s differs for one seed", p)
		}
	}
	if one.hashes["Films/holiday.mkv"] == other.hashes["Films/holiday.mkv"] {
		t.Error("the large file is the same for another seed")
	}
}

func TestWriteLedger_KeepsHighestCopyCount(t *testing.T) {
	l := newWriteLedger()
	l.recordAck("a", fileHash{1}, 1)
	l.recordAck("b", fileHash{2}, 2)
	l.recordAck("a", fileHash{1}, 3)
	l.recordAck("a", fileHash{1}, 2)
	l.recordAck("c", fileHash{3}, 1)
	if safe, one := l.countFilesByDurability(); safe != 2 || one != 1 {
		t.Errorf("counts: %d safe, %d in one house; want 2 and 1", safe, one)
	}
	if m := l.durableFiles(); len(m) != 2 || m["a"] != (fileHash{1}) || m["b"] != (fileHash{2}) {
		t.Errorf("safe: %v", m)
	}
	if _, _, ok := newWriteLedger().pickDurableFile(func(int) int { return 0 }); ok {
		t.Error("picked from an empty ledger")
	}
	if p, content, ok := l.pickDurableFile(func(n int) int { return n - 1 }); p != "a" || content != (fileHash{1}) || !ok {
		t.Errorf("picked %q", p)
	}
}

func TestCheckVerificationWords_RejectsMismatch(t *testing.T) {
	words := []boxapi.VerificationWord{{Text: "a"}, {Text: "b"}, {Text: "c"}, {Text: "d"}}
	lines := func(steps ...boxapi.JoinProgress) []byte {
		var b strings.Builder
		for _, s := range steps {
			json.NewEncoder(&b).Encode(s)
		}
		return []byte(b.String())
	}
	good := lines(boxapi.JoinProgress{Stage: boxapi.StageConnecting}, boxapi.JoinProgress{Stage: boxapi.StageWaiting, VerificationWords: words}, boxapi.JoinProgress{Done: true})
	if err := checkVerificationWords(good, words); err != nil {
		t.Errorf("same words: %v", err)
	}
	other := lines(boxapi.JoinProgress{Stage: boxapi.StageWaiting, VerificationWords: words[:3]}, boxapi.JoinProgress{Done: true})
	for _, bad := range [][]byte{other, lines(boxapi.JoinProgress{Done: true}), []byte("{"), nil} {
		if checkVerificationWords(bad, words) == nil {
			t.Errorf("no alarm for %q", bad)
		}
	}
}

func TestIsFullyReplicated_RequiresExactHouses(t *testing.T) {
	all := []string{"x", "y"}
	space := status.Space{HousesWithCompleteCopy: all}
	good := status.Report{Houses: []status.House{{Name: "x"}, {Name: "y"}}, Spaces: []status.Space{space, space, space}}
	if !isFullyReplicated(good, all) {
		t.Error("not everywhere, though it is")
	}
	burnt := good
	burnt.Houses = append(burnt.Houses[:2:2], status.House{Name: "burnt"})
	late := good
	late.Spaces = []status.Space{space, {HousesWithCompleteCopy: all[:1]}, space}
	waits := good
	waits.Spaces = []status.Space{space, {HousesWithCompleteCopy: all, UnreplicatedWrites: 1}, space}
	for _, bad := range []status.Report{burnt, late, waits, {}} {
		if isFullyReplicated(bad, all) {
			t.Errorf("everywhere: %+v", bad)
		}
	}
}

// The proxy between rclone and the box records the responses to successful writes, and nothing
// else.
func TestRecordingProxy_RecordsAckedWrites(t *testing.T) {
	box := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		switch {
		case strings.Contains(r.URL.Path, "refused"):
			w.WriteHeader(http.StatusInsufficientStorage)
		case r.Method == http.MethodPut:
			w.Header().Set("Redhen-Kept", "2")
			w.WriteHeader(http.StatusCreated)
		}
	}))
	defer box.Close()
	s := &scenario{uploadSource: &uploadSource{hashes: map[string]fileHash{"a b.txt": {1}, "refused": {2}}}, writeLedger: newWriteLedger()}
	u := &rcloneUpload{scenario: s}
	target, err := url.Parse(box.URL)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(u.newRecordingProxy(target))
	defer proxy.Close()
	for _, c := range []struct {
		method, path string
		want         int
	}{
		{http.MethodPut, "a%20b.txt", http.StatusCreated},
		{http.MethodPut, "refused", http.StatusInsufficientStorage},
		{http.MethodPut, "unknown", http.StatusBadGateway},
		{http.MethodGet, "a%20b.txt", http.StatusOK},
	} {
		req, err := http.NewRequest(c.method, proxy.URL+"/dav/mia/"+c.path, strings.NewReader("12345"))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != c.want {
			t.Errorf("%s %s: %s, want %d", c.method, c.path, resp.Status, c.want)
		}
	}
	if m := s.writeLedger.durableFiles(); len(m) != 1 || m["a b.txt"] != (fileHash{1}) {
		t.Errorf("noted %v", m)
	}
	if u.bytesSent.Load() != 20 || u.ackedFileCount.Load() != 1 {
		t.Errorf("counted %d bytes and %d files, want 20 and 1", u.bytesSent.Load(), u.ackedFileCount.Load())
	}
}

// A failed scenario reports the phase that failed and prints the end of every box's log.
func TestRunScenario_ReportsFailedPhase(t *testing.T) {
	var out strings.Builder
	sleep := scenarioPhase{"a cat sleeps", func(s *scenario, _ context.Context) error {
		return os.WriteFile(filepath.Join(s.dir, "a.log"), []byte("purr\n"), 0o600)
	}}
	wake := scenarioPhase{"it wakes up", func(*scenario, context.Context) error { return errors.New("there is a dog") }}
	err := runScenario(t.Context(), Config{Out: &out, Seed: 7, SmallFileCount: 20, LargeFileSize: 1}, sleep, wake)
	if err == nil || !strings.Contains(err.Error(), "seed 7: it wakes up: ") || !strings.Contains(err.Error(), "there is a dog") {
		t.Errorf("tell: %v", err)
	}
	if !strings.Contains(out.String(), "last lines of a.log:\npurr\n") {
		t.Errorf("it shows\n%s", out.String())
	}
}

type recordingNarrator struct{ lines []string }

func (n *recordingNarrator) Tell(line string)          { n.lines = append(n.lines, line) }
func (n *recordingNarrator) ShowProgress(phase string) { n.Tell("(" + phase + ")") }

func TestRunScenario_PrintsEitherMeasurementsOrTheStory(t *testing.T) {
	count := scenarioPhase{"count the hens", func(s *scenario, _ context.Context) error {
		s.printCount("hens", 3, "birds")
		s.tell("There are %d hens.", 3)
		return nil
	}}
	run := func(narrator Narrator) string {
		var out strings.Builder
		synctest.Test(t, func(t *testing.T) {
			if err := runScenario(t.Context(), Config{Out: &out, Seed: 7, SmallFileCount: 20, LargeFileSize: 1, Narrator: narrator}, count); err != nil {
				t.Error(err)
			}
		})
		return out.String()
	}
	if out := run(nil); out != "fire_seed 7 seed\nhens 3 birds\nfire_whole_story 0.00 s\nsafe: yes\n" {
		t.Errorf("without a narrator, it prints\n%s", out)
	}
	var story recordingNarrator
	if out := run(&story); out != "" || strings.Join(story.lines, " ") != "(Step 1 of 1, count the hens) There are 3 hens." {
		t.Errorf("it tells %q, and prints\n%s", story.lines, out)
	}
}

// The background workload retries a failed operation once. If the retry fails too, the workload
// records the error.
func TestWorkload_AllowsOneRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := errors.New("no")
		results := []error{nil, fail, nil, fail, fail}
		i := 0
		l := startWorkload(t.Context(), time.Second, func(context.Context, int) error {
			i++
			if i > len(results) {
				return nil
			}
			return results[i-1]
		})
		time.Sleep(3500 * time.Millisecond)
		l.stop()
		if l.opCount != 3 || l.retryCount != 2 || !errors.Is(l.firstErr, fail) {
			t.Errorf("load: %d steps, %d retried, %v; want 3, 2, no", l.opCount, l.retryCount, l.firstErr)
		}
	})
}

// A file that is missing or differs from what was written is reported as lost.
func TestVerifyFiles_DetectsLoss(t *testing.T) {
	box := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/missing") {
			http.NotFound(w, r)
			return
		}
		io.WriteString(w, "content")
	}))
	defer box.Close()
	good := fileHash(sha256.Sum256([]byte("content")))
	b := &boxproc.Box{Config: boxproc.Config{HTTPAddr: strings.TrimPrefix(box.URL, "http://")}}
	s := &scenario{}
	if err := s.verifyFiles(t.Context(), b, map[string]fileHash{"here": good}); err != nil {
		t.Errorf("verify: %v", err)
	}
	for _, files := range []map[string]fileHash{{"here": good, "missing": good}, {"here": {1}}} {
		if err := s.verifyFiles(t.Context(), b, files); err == nil || !strings.Contains(err.Error(), "LOST 1 of") {
			t.Errorf("verify: %v, want a loss", err)
		}
	}
}

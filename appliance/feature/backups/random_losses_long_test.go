//go:build long

package backups_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
)

var (
	firstLossSeed = flag.Uint64("loss-seed", 1, "the first seed of TestRandomLostFiles")
	lossSeedCount = flag.Uint64("loss-seeds", 2, "the number of seeds of TestRandomLostFiles")
)

const (
	lossStorySteps  = 16
	lossStoryHouses = 4 // one more than a space has replicas
)

// lossStoryUsers own the files of the story. Only the first keeps a box.
var lossStoryUsers = []string{"anna", "ben"}

// TestRandomLostFiles is the whole-circle counterpart of TestRandomBackups in package backup. It loses
// pieces at boxes and in backups, swaps two disks at one mount point, adds houses, and burns one or all of
// them. Before the fire of one house and in the end, it checks that
//
//   - every file either opens or is named as lost, at every box,
//   - no file is named that a box or the mounted disk has, or whose piece the story has never removed, and
//   - every space has a voter in each house, up to three.
//
// Finally, each user's space must take writes after a further fire.
//
// A seed fixes the steps, but not the order in which the boxes act.
func TestRandomLostFiles(t *testing.T) {
	for seed := *firstLossSeed; seed < *firstLossSeed+*lossSeedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLossStory(t, seed)
				defer s.explainFailure(seed)
				s.run()
			})
		})
	}
}

// storyFile identifies a file in the space of its owner.
type storyFile struct{ owner, path string }

// lossStory is one seed of [TestRandomLostFiles]. Each of its contents is one chunk with a size of its own.
type lossStory struct {
	t      *testing.T
	env    *appliancetest.Env
	random *rand.Rand
	log    []string

	boxes     []*appliancetest.Box // one for each house that has not burnt
	backupBox *appliancetest.Box   // has the mount point
	mounted   backupstest.Directory
	shelved   string // the path of the other disk

	contents   map[int64][]byte // by size
	files      map[storyFile][]byte
	wasRemoved map[chunk.Hash]bool
}

func newLossStory(t *testing.T, seed uint64) *lossStory {
	s := &lossStory{
		t:          t,
		env:        appliancetest.New(t, testFeatures, appliancetest.Config{}),
		random:     rand.New(rand.NewPCG(seed, 0)),
		shelved:    filepath.Join(t.TempDir(), "shelved"),
		contents:   map[int64][]byte{},
		files:      map[storyFile][]byte{},
		wasRemoved: map[chunk.Hash]bool{},
	}
	s.backupBox = appliancetest.StartBoxWithCircle(s.env, "mill", "Mill Lane", "Henhouse", "anna", s.env.Net.AddMachine())
	s.boxes = []*appliancetest.Box{s.backupBox}
	s.backupBox.AddAccount("ben")
	s.mounted = backupstest.AddDirectory(t, s.backupBox)
	for range 4 {
		s.write()
	}
	backupstest.MustRun(t, s.backupBox)
	must(t, os.CopyFS(s.shelved, os.DirFS(s.mounted.Path)))
	return s
}

func (s *lossStory) run() {
	steps := []func(){
		s.write, s.write, s.uploadAgain, s.backUp, s.backUp, s.losePiece, s.losePiece, s.losePiece,
		s.swapDisks, s.swapDisks, s.addHouse, s.addHouse, s.addHouse, s.burnHouse, s.burnHouse, s.burnAllAndRestore,
	}
	for range lossStorySteps {
		time.Sleep(time.Duration(1+s.random.IntN(40)) * time.Second)
		steps[s.random.IntN(len(steps))]()
	}
	for len(s.boxes) < 3 {
		s.addHouse()
	}
	s.settle()
	s.wantEveryFileToOpenOrBeNamed()
	s.wantFailover()
}

func (s *lossStory) note(format string, args ...any) {
	s.log = append(s.log, time.Now().UTC().Format("15:04:05 ")+fmt.Sprintf(format, args...))
}

func (s *lossStory) explainFailure(seed uint64) {
	if s.t.Failed() {
		s.t.Logf("%s\nTo repeat: go test -tags long ./appliance/feature/backups -run TestRandomLostFiles -loss-seed %d -loss-seeds 1",
			strings.Join(s.log, "\n"), seed)
	}
}

func (s *lossStory) pickBox() *appliancetest.Box { return s.boxes[s.random.IntN(len(s.boxes))] }

func (s *lossStory) sortedFiles() []storyFile {
	return slices.SortedFunc(maps.Keys(s.files), func(a, b storyFile) int { return strings.Compare(a.owner+a.path, b.owner+b.path) })
}

// write creates a file, or a new version of one.
func (s *lossStory) write() {
	file := storyFile{lossStoryUsers[s.random.IntN(len(lossStoryUsers))], fmt.Sprint("/file", s.random.IntN(4))}
	data := appliancetest.RandomBytes(byte(len(s.contents)), 20_000+len(s.contents))
	s.contents[int64(len(data))] = data
	s.upload(file, data)
}

func (s *lossStory) upload(file storyFile, data []byte) {
	b := s.pickBox()
	s.note("upload %v with %d bytes at %s", file, len(data), b.Name)
	b.MustWrite(file.owner, file.path, data)
	s.files[file] = data
	time.Sleep(15 * time.Second) // so that the next upload, at any box, replaces this one
}

// uploadAgain uploads a file whose piece was removed, if there is one.
func (s *lossStory) uploadAgain() {
	for _, file := range s.sortedFiles() {
		if data := s.files[file]; s.wasRemoved[chunk.Sum(data)] {
			s.upload(file, data)
			s.pickBox().MustHaveFile(file.owner, file.path, data)
			return
		}
	}
}

// backUp accepts a failure, because the wrong disk may be mounted.
func (s *lossStory) backUp() {
	_, err := backupstest.RunAll(s.t, s.backupBox)
	s.note("back up: %v", err)
}

// losePiece removes a current or an old content from most boxes and disks, and lets one box notice that.
func (s *lossStory) losePiece() {
	sizes := slices.Sorted(maps.Keys(s.contents))
	data := s.contents[sizes[s.random.IntN(len(sizes))]]
	s.wasRemoved[chunk.Sum(data)] = true
	remove := func(place, path string) {
		if s.random.IntN(5) == 0 || path == "" {
			return
		}
		s.note("lose the piece with %d bytes at %s", len(data), place)
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			must(s.t, err)
		}
	}
	for _, b := range s.boxes {
		remove(b.Name, chunkFile(b, data))
	}
	remove("the mounted disk", s.objectPath(s.mounted.Path, data))
	remove("the shelved disk", s.objectPath(s.shelved, data))
	b := s.pickBox()
	b.Stop()
	b.Start()
	time.Sleep(20 * time.Second)
}

// objectPath returns the file from which a disk can supply a content, or "" if there is none.
func (s *lossStory) objectPath(disk string, data []byte) string {
	source := testkit.Value(store.OpenReadOnly(disk))
	snapshots := testkit.Value(format.List(s.t.Context(), source, testkit.Value(format.ParseCode(s.mounted.Code))))
	var object string
	recorder := faultySource{source, func(name format.Name) error {
		object = name.String()
		return nil
	}}
	_, err := format.NewReader(recorder, snapshots[0].Keys).Chunk(s.t.Context(), chunk.Sum(data))
	if format.IsLost(err) {
		return ""
	}
	must(s.t, err)
	return filepath.Join(disk, "objects", object[:2], object)
}

func (s *lossStory) swapDisks() {
	s.note("swap the disks")
	inHand := s.shelved + ".next"
	must(s.t, os.Rename(s.mounted.Path, inHand))
	must(s.t, os.Rename(s.shelved, s.mounted.Path))
	must(s.t, os.Rename(inHand, s.shelved))
}

func (s *lossStory) addHouse() {
	if len(s.boxes) == lossStoryHouses {
		return
	}
	name := fmt.Sprint("box", len(s.env.Boxes()))
	s.note("add %s", name)
	b := s.env.StartBox(name, "House of "+name, s.env.Net.AddMachine())
	b.Join(s.pickBox(), "keeper-of-"+name)
	s.boxes = append(s.boxes, b)
	time.Sleep(15 * time.Second) // the box gets the lists of files
}

// burnHouse destroys a box once the circle can do without it. The others report it as lost, and one of
// them takes its backup disk.
func (s *lossStory) burnHouse() {
	if len(s.boxes) == 1 {
		return
	}
	s.settle()
	s.wantEveryFileToOpenOrBeNamed()
	burnt := s.destroyOneBox()
	time.Sleep(time.Minute)
	s.reportAsLost(burnt)
	time.Sleep(30 * time.Second)
	if slices.Contains(s.boxes, s.backupBox) {
		return
	}
	s.backupBox = s.pickBox()
	s.note("move the disk to %s", s.backupBox.Name)
	old := backupsOf(s.backupBox).Targets()[0]
	request := backupstest.SignedRequest(s.backupBox, backupapi.BackupRequest{Dir: s.mounted.Path, Target: old.ID})
	appliancetest.AtSocket(s.t, s.backupBox, backupapi.RemoveBackup, request)
	appliancetest.AtSocket(s.t, s.backupBox, backupapi.AddBackupDirectory, request)
}

// destroyOneBox returns the names that the circle has for the box, which a restore chooses itself.
func (s *lossStory) destroyOneBox() boxapi.BoxInfo {
	burnt := s.pickBox()
	info := burnt.BoxInfo()
	s.note("burn %s", burnt.Name)
	burnt.Destroy()
	s.boxes = slices.DeleteFunc(s.boxes, func(b *appliancetest.Box) bool { return b == burnt })
	return info
}

func (s *lossStory) reportAsLost(burnt boxapi.BoxInfo) {
	for _, b := range s.boxes {
		password := appliancetest.PasswordFor(b.KeeperLogin)
		if len(s.boxes) == 1 {
			must(s.t, b.Circle().TakeOver(s.t.Context(), []string{burnt.HouseName}, b.KeeperLogin, password))
			return
		}
		remaining, err := b.Circle().DeclareLost(s.t.Context(), burnt.Name, b.KeeperLogin, password)
		must(s.t, err)
		if remaining == 0 {
			return
		}
	}
}

// burnAllAndRestore restores the mounted disk in the background, and may swap it before the first download.
func (s *lossStory) burnAllAndRestore() {
	for len(s.boxes) > 0 {
		s.destroyOneBox()
	}
	b := backupstest.RestoreListsOntoStoppedBox(s.t, s.env, fmt.Sprint("box", len(s.env.Boxes())), s.mounted, "anna")
	s.note("restore onto %s", b.Name)
	if s.random.IntN(2) == 0 {
		s.swapDisks()
	}
	b.Start()
	time.Sleep(30 * time.Second)
	s.backupBox = b
	s.boxes = []*appliancetest.Box{b}
	for file := range s.files {
		info, err := testkit.Value(b.OpenUserSpace(s.t.Context(), file.owner)).Stat(s.t.Context(), file.path)
		if errors.Is(err, space.ErrNotFound) {
			delete(s.files, file)
			continue
		}
		must(s.t, err)
		s.files[file] = s.contents[info.Size]
	}
}

func (s *lossStory) read(b *appliancetest.Box, file storyFile) ([]byte, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	return b.TryRead(ctx, file.owner, file.path)
}

// settle lets the boxes notice their losses, swaps the disks if the status asks for that, and waits until
// every space has all its voters.
func (s *lossStory) settle() {
	s.note("settle")
	for _, b := range s.boxes {
		for _, file := range s.sortedFiles() {
			_, _ = s.read(b, file) // wantEveryFileToOpenOrBeNamed checks the result
		}
	}
	voters := min(len(s.boxes), 3)
	for range 5 {
		time.Sleep(2 * time.Minute)
		if s.env.IsFullyReplicated(voters) {
			return
		}
		report := reportOf(s.t, s.backupBox)
		s.note("the status says %q", report.SummaryText)
		if report.Restore != nil && report.Restore.IsPaused {
			s.swapDisks()
		}
	}
	s.env.WaitForReplication(voters, 5*time.Minute)
}

func (s *lossStory) isNamed(b *appliancetest.Box, file storyFile) bool {
	shard := testkit.Value(b.OpenUserSpace(s.t.Context(), file.owner)).Identity().Shard
	return slices.ContainsFunc(b.RaftNode().LostFiles(shard), func(f catalog.SearchResult) bool { return "/"+f.Path == file.path })
}

// isNamedSoon allows for a box that has just given up its replica, and asks another box for the names
// within five seconds.
func (s *lossStory) isNamedSoon(b *appliancetest.Box, file storyFile) bool {
	if !s.isNamed(b, file) {
		time.Sleep(6 * time.Second)
	}
	return s.isNamed(b, file)
}

// sourceOf returns a reachable place that has a content, or "" if there is none.
func (s *lossStory) sourceOf(data []byte) string {
	for _, b := range s.boxes {
		if _, err := os.Stat(chunkFile(b, data)); err == nil {
			return b.Name
		}
	}
	return s.objectPath(s.mounted.Path, data)
}

func (s *lossStory) wantEveryFileToOpenOrBeNamed() {
	for _, file := range s.sortedFiles() {
		want := s.files[file]
		source := s.sourceOf(want) // before a read can bring it back
		if source == "" {
			s.t.Logf("%v is lost", file)
		}
		if source == "" && !s.wasRemoved[chunk.Sum(want)] {
			s.t.Errorf("%v is lost, although the story has not removed its piece", file)
		}
		for _, b := range s.boxes {
			if source == "" && !s.isNamedSoon(b, file) {
				s.t.Errorf("%s does not name %v as lost", b.Name, file)
			}
			if source != "" && s.isNamed(b, file) {
				s.t.Errorf("%s names %v as lost, which %s has", b.Name, file, source)
			}
		}
		for _, b := range s.boxes {
			got, err := s.read(b, file)
			if source == "" && !errors.Is(err, space.ErrContentLost) {
				s.t.Errorf("%s reads the lost %v: %v", b.Name, file, err)
			}
			if source != "" && !bytes.Equal(got, want) {
				s.t.Errorf("%s cannot read %v, which %s has: %v", b.Name, file, source, err)
			}
		}
	}
}

// wantFailover checks that a write to each space reaches a second house without any keeper's help.
func (s *lossStory) wantFailover() {
	s.destroyOneBox()
	time.Sleep(15 * time.Second)
	letter := appliancetest.OneChunkFile()
	for _, owner := range lossStoryUsers {
		s.boxes[0].MustWrite(owner, "/letter", letter)
		s.boxes[1].WaitForFile(owner, "/letter", letter, time.Minute)
	}
}

// Package fire is the scripted fire: three boxes in three houses, paired by the
// command line; while a program writes to one of them, that box is killed and its
// disk wiped; people go on at the others, with hearts, comments and a shopping list too; a fresh box takes the dead one's place
// under load. Everything is done by real processes of this program. It prints
// figures and fails on any loss.
package fire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/cmd/redhen/boxproc"
)

// Config says what burns.
type Config struct {
	Program        string    // the path of redhen
	Out            io.Writer // gets the figures, one a line: name value unit
	Seed           uint64    // draws the files and the moment of the fire
	SmallFileCount int       // small files; at least 20
	LargeFileSize  int64     // bytes of the one large file
	KeepOnFailure  bool      // leave the folder with states and logs in place when it fails
}

// houseNames is one house of the story.
type houseNames struct{ boxName, houseName, keeperLogin string }

const password = "a good enough password"

// scenario is one fire.
type scenario struct {
	Config
	dir            string
	rng            *rand.Rand
	source         *uploadSource
	ledger         *writeLedger
	isolatedLedger *writeLedger // of writes at the one house that is left
	albumActivity  *albumActivity
	shoppingList   *shoppingList
	startTime      time.Time

	boxA, boxB, boxC, boxD *boxproc.Box // boxA burns, d takes its place; nil = not there
}

// testUser is an account without a box: the one whose files these are.
const testUser = "mia"

func scenarioHouses() (a, b, c, d houseNames) {
	return houseNames{"hen", "Mill Lane", "anna"}, houseNames{"finch", "Oak Street", "bela"},
		houseNames{"wren", "Elm Road", "cleo"}, houseNames{"phoenix", "Ash Hill", "anna"} // the keeper of the one that burns
}

// RunThreeHouses lets one of three houses burn.
func RunThreeHouses(ctx context.Context, cfg Config) error {
	return runScenario(ctx, cfg, scenarioPhase{"three houses settle", (*scenario).setUpThreeHouses}, scenarioPhase{"one of them burns", (*scenario).destroyOneOfThree},
		scenarioPhase{"a fresh box takes its place", (*scenario).replaceLostBox})
}

// scenarioPhase is a part of a story, and what stands above it when it fails.
type scenarioPhase struct {
	title string
	run   func(*scenario, context.Context) error
}

// runScenario goes through the chapters of a story.
func runScenario(ctx context.Context, cfg Config, phases ...scenarioPhase) (err error) {
	dir, err := os.MkdirTemp("", "redhen-fire-")
	if err != nil {
		return fmt.Errorf("fire: %w", err)
	}
	s := &scenario{Config: cfg, dir: dir, rng: rand.New(rand.NewPCG(cfg.Seed, 0xf17e)), ledger: newWriteLedger(), isolatedLedger: newWriteLedger(), startTime: time.Now()}
	s.printMetric("fire_seed", fmt.Sprint(cfg.Seed), "seed")
	defer func() {
		s.stopBoxes()
		failed := err != nil && ctx.Err() == nil
		if failed {
			s.printLogTails()
		}
		if !failed || !cfg.KeepOnFailure {
			err = errors.Join(err, os.RemoveAll(dir))
			return
		}
		fmt.Fprintf(cfg.Out, "states and logs are in %s\n", dir)
	}()
	if s.source, err = generateSource(filepath.Join(dir, "source"), cfg, s.rng); err != nil {
		return err
	}
	for _, c := range phases {
		if err := c.run(s, ctx); err != nil {
			return fmt.Errorf("seed %d: %s: %.1f s after the story began: %w", cfg.Seed, c.title, time.Since(s.startTime).Seconds(), err)
		}
	}
	s.printSeconds("fire_whole_story", time.Since(s.startTime))
	fmt.Fprintln(s.Out, "safe: yes")
	return nil
}

// stopBoxes ends all children.
func (s *scenario) stopBoxes() {
	boxproc.StopAll(s.boxA, s.boxB, s.boxC, s.boxD)
}

// printLogTails shows how the log of every box ends, of those that burnt as well.
func (s *scenario) printLogTails() {
	logs, _ := filepath.Glob(filepath.Join(s.dir, "*.log")) // the pattern is a good one
	for _, log := range logs {
		fmt.Fprintf(s.Out, "%s ends:\n%s\n", filepath.Base(log), boxproc.LogTail(log, 12))
	}
}

func (s *scenario) printMetric(name, value, unit string) { fmt.Fprintln(s.Out, name, value, unit) }

func (s *scenario) printCount(name string, n int, unit string) {
	s.printMetric(name, fmt.Sprint(n), unit)
}

func (s *scenario) printSeconds(name string, d time.Duration) {
	s.printMetric(name, fmt.Sprintf("%.2f", d.Seconds()), "s")
}

// setUpThreeHouses founds the circle and has two friends join.
func (s *scenario) setUpThreeHouses(ctx context.Context) (err error) {
	for _, one := range []struct {
		box  **boxproc.Box
		name string
	}{{&s.boxA, "a"}, {&s.boxB, "b"}, {&s.boxC, "c"}} {
		if *one.box, err = boxproc.StartOnFreePorts(ctx, s.Program, s.dir, one.name); err != nil {
			return err
		}
	}
	houseA, houseB, houseC, _ := scenarioHouses()
	if err := s.runCLI(ctx, s.boxA, password, nil, "found", "--circle", "Fire Circle", "--house", houseA.houseName, "--box", houseA.boxName, "--keeper", houseA.keeperLogin); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxA, s.boxB, houseB); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxA, s.boxC, houseC); err != nil {
		return err
	}
	if err := s.runCLI(ctx, s.boxA, password, nil, "account", "add", testUser); err != nil {
		return err
	}
	if err := s.publishShoppingList(ctx); err != nil {
		return err
	}
	if err := s.waitUntilSafe(ctx, s.boxA, houseA.houseName, houseB.houseName, houseC.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_circle_of_three_ready", time.Since(s.startTime))
	return nil
}

// destroyOneOfThree writes at a until the moment of the fire, and looks at what is left.
func (s *scenario) destroyOneOfThree(ctx context.Context) error {
	moment := 0.05 + 0.9*s.rng.Float64()
	s.printMetric("fire_moment", fmt.Sprintf("%.2f", moment), "of the upload")
	session, err := logIn(ctx, s.boxA)
	if err != nil {
		return err
	}
	if err := uploadPhotos(ctx, s.boxA); err != nil {
		return err
	}
	start := time.Now()
	if s.albumActivity, err = s.newAlbumActivity(ctx, session); err != nil {
		return err
	}
	s.printSeconds("fire_album_shown_after", time.Since(start))
	if s.shoppingList, err = startShoppingList(ctx, s.albumActivity.keepers, s.boxB); err != nil {
		return err
	}
	defer s.shoppingList.stopClients()
	start = time.Now()
	up, err := s.startUpload(ctx, s.boxA)
	if err != nil {
		return err
	}
	defer up.stop()
	if err := up.waitForProgress(ctx, moment); err != nil {
		return err
	}
	reads := startReadWorkload(ctx, s.boxB, s.ledger, s.Seed)
	defer reads.stop()
	s.albumActivity.startPosting(ctx, s.boxB)
	close(s.shoppingList.fireStarted)
	s.boxA.Kill()
	fireTime := time.Now()
	up.stop()
	if err := os.RemoveAll(s.boxA.StateDir); err != nil {
		return err
	}
	s.boxA = nil
	s.printMetric("fire_uploaded_until_then", fmt.Sprintf("%.0f", float64(up.bytesSent.Load())/1e6), "MB")
	s.printSeconds("fire_uploading_until_then", fireTime.Sub(start))
	if err := s.measureFailover(ctx, fireTime, session); err != nil {
		return err
	}
	start = time.Now()
	if err := s.verifyFiles(ctx, s.boxB, s.ledger.durableFiles()); err != nil {
		return err
	}
	s.printSeconds("fire_all_read_at_one_box", time.Since(start))
	if err := s.shoppingList.stopAndReport(ctx, s, fireTime); err != nil {
		return err
	}
	durable, singleCopy := s.ledger.counts()
	s.printCount("fire_writes_kept_in_two_houses", durable, "writes")
	s.printCount("fire_writes_kept_in_one_house", singleCopy, "writes")
	return reads.report(s, "fire_reads_during_the_fire")
}

// measureFailover is what people do right after the fire: log in elsewhere, go on with the
// session that the burnt box gave them, and write.
func (s *scenario) measureFailover(ctx context.Context, fireTime time.Time, session *http.Cookie) error {
	var login, page, grid time.Duration
	var group errgroup.Group
	group.Go(func() error {
		cookie, err := logIn(ctx, s.boxC) // nobody has logged in there before
		login = time.Since(fireTime)
		return errors.Join(err, checkFilesPage(ctx, s.boxC, cookie))
	})
	group.Go(func() error {
		err := checkFilesPage(ctx, s.boxB, session)
		page = time.Since(fireTime)
		return err
	})
	group.Go(func() error {
		err := checkPhotoGrid(ctx, s.boxB, session)
		grid = time.Since(fireTime)
		return err
	})
	firstAck, firstDurable, err := timeFirstWrites(ctx, newDAVClient(s.boxB), s.ledger, fireTime)
	if err := errors.Join(err, group.Wait()); err != nil {
		return err
	}
	s.printSeconds("fire_logged_in_elsewhere_after", login)
	s.printSeconds("fire_old_session_served_after", page)
	s.printSeconds("fire_photos_seen_elsewhere_after", grid)
	s.printSeconds("fire_first_write_answered_after", firstAck)
	s.printSeconds("fire_first_write_in_two_houses_after", firstDurable)
	return nil
}

// replaceLostBox has a fresh box take the burnt one's place while everything is in use.
func (s *scenario) replaceLostBox(ctx context.Context) (err error) {
	began := time.Now()
	_, houseB, houseC, houseD := scenarioHouses()
	up, err := s.startUpload(ctx, s.boxB) // the rest of the files
	if err != nil {
		return err
	}
	defer up.stop()
	reads := startReadWorkload(ctx, s.boxC, s.ledger, s.Seed)
	defer reads.stop()
	writes := startWriteWorkload(ctx, s.boxB, s.ledger)
	defer writes.stop()
	if s.boxD, err = boxproc.StartOnFreePorts(ctx, s.Program, s.dir, "d"); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxB, s.boxD, houseD); err != nil {
		return err
	}
	s.printSeconds("fire_fresh_box_joined_after", time.Since(began))
	start := time.Now()
	if err := s.confirmReplacement(ctx); err != nil {
		return err
	}
	if err := up.wait(ctx); err != nil {
		return err
	}
	s.printSeconds("fire_rest_uploaded_after", time.Since(start))
	if err := s.waitForCopies(ctx, s.boxB, houseB.houseName, houseC.houseName, houseD.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_replaced_under_load_after", time.Since(start))
	writes.stop()
	if err := errors.Join(writes.report(s), reads.report(s, "fire_reads_during_replacement")); err != nil {
		return err
	}
	if err := s.waitUntilSafe(ctx, s.boxB, houseB.houseName, houseC.houseName, houseD.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_safe_again_after", time.Since(start))
	start = time.Now()
	for _, p := range s.source.paths {
		s.ledger.requireFile(p, s.source.hashes[p]) // every file is there by now, whatever was answered
	}
	for _, box := range []*boxproc.Box{s.boxB, s.boxC, s.boxD} {
		if err := s.verifyFiles(ctx, box, s.ledger.durableFiles()); err != nil {
			return err
		}
	}
	s.printSeconds("fire_all_read_at_three_boxes", time.Since(start))
	return errors.Join(s.verifyAlbumActivity(ctx), s.shoppingList.verifyItems(ctx, s, s.boxC, s.boxB, s.boxD))
}

// confirmReplacement has two keepers say what happened.
func (s *scenario) confirmReplacement(ctx context.Context) error {
	a, b, c, d := scenarioHouses()
	if err := s.runCLI(ctx, s.boxB, password, nil, "replace", a.boxName, d.boxName, "--confirm", a.houseName, "--keeper", b.keeperLogin); err != nil {
		return err
	}
	return s.runCLI(ctx, s.boxC, password, nil, "replace", a.boxName, d.boxName, "--confirm", a.houseName, "--keeper", c.keeperLogin)
}

// Package fire runs scripted house fire scenarios with real redhen processes. It prints
// measurements and fails if any data is lost.
//
// In the main scenario, three boxes in three houses are paired through the command line. While a
// client writes to one of them, that box is killed and its disk is wiped. Users continue at the
// other boxes, where they also like and comment on photos and add to a shopping list. A new box
// then replaces the lost one under load.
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

// Config configures a scenario.
type Config struct {
	BinaryPath       string    // path of the redhen binary
	Out              io.Writer // receives the measurements, one "name value unit" per line
	Seed             uint64    // random seed for the test files and for the moment at which a box is killed
	SmallFileCount   int       // number of small files; at least 20
	LargeFileSize    int64     // size of the one large file, in bytes
	KeepDirOnFailure bool      // keep the directory with state and logs after a failure
	Narrator         Narrator  // if set, it tells the story, and Out gets only the details of a failure
}

// houseNames holds the names of one house in a scenario, of its box and of its keeper.
type houseNames struct{ boxName, houseName, keeperLogin string }

const testPassword = "a good enough password"

// scenario holds the state of one scenario run.
type scenario struct {
	Config
	dir                 string
	rng                 *rand.Rand
	uploadSource        *uploadSource
	writeLedger         *writeLedger
	isolatedWriteLedger *writeLedger // writes made at a house while it could not reach any other house
	albumActivity       *albumActivity
	featureWorkloads    []featureWorkload
	startTime           time.Time

	boxA, boxB, boxC, boxD *boxproc.Box // boxA is lost and boxD replaces it; nil if the box does not exist
}

// testUserLogin is the login of the user who owns the test files. This user is not the keeper of a box.
const testUserLogin = "mia"

func scenarioHouses() (a, b, c, d houseNames) {
	return houseNames{"hen", "Mill Lane", "anna"}, houseNames{"finch", "Oak Street", "bela"},
		houseNames{"wren", "Elm Road", "cleo"}, houseNames{"phoenix", "Ash Hill", "anna"} // same keeper as the box that is lost
}

// RunThreeHouses runs the scenario in which one of three houses is lost and a new box replaces it.
func RunThreeHouses(ctx context.Context, cfg Config) error {
	cfg.tell("Three houses: one burns down during an upload.")
	return runScenario(ctx, cfg, scenarioPhase{"set up three houses", (*scenario).setUpThreeHouses}, scenarioPhase{"destroy one house", (*scenario).destroyOneOfThreeHouses},
		scenarioPhase{"replace the lost box", (*scenario).replaceLostBox})
}

// scenarioPhase is one phase of a scenario. Its title appears in the error if the phase fails.
type scenarioPhase struct {
	title string
	run   func(*scenario, context.Context) error
}

// runScenario runs the phases of a scenario in order, in a temporary directory.
func runScenario(ctx context.Context, cfg Config, phases ...scenarioPhase) (err error) {
	dir, err := os.MkdirTemp("", "redhen-fire-")
	if err != nil {
		return fmt.Errorf("fire: %w", err)
	}
	s := &scenario{Config: cfg, dir: dir, rng: rand.New(rand.NewPCG(cfg.Seed, 0xf17e)), writeLedger: newWriteLedger(), isolatedWriteLedger: newWriteLedger(), startTime: time.Now()}
	s.printMetric("fire_seed", fmt.Sprint(cfg.Seed), "seed")
	defer func() {
		s.stopBoxes()
		failed := err != nil && ctx.Err() == nil
		if failed {
			s.printLogTails()
		}
		if !failed || !cfg.KeepDirOnFailure {
			err = errors.Join(err, os.RemoveAll(dir))
			return
		}
		fmt.Fprintf(cfg.Out, "state directories and logs are in %s\n", dir)
	}()
	if s.uploadSource, err = generateUploadFiles(filepath.Join(dir, "source"), cfg, s.rng); err != nil {
		return err
	}
	for i, c := range phases {
		if cfg.Narrator != nil {
			cfg.Narrator.ShowProgress(fmt.Sprintf("Step %d of %d, %s", i+1, len(phases), c.title))
		}
		if err := c.run(s, ctx); err != nil {
			return fmt.Errorf("seed %d: %s: %.1f s after the scenario began: %w", cfg.Seed, c.title, time.Since(s.startTime).Seconds(), err)
		}
	}
	s.printSeconds("fire_whole_story", time.Since(s.startTime))
	s.printMeasurement("safe: yes")
	return nil
}

// stopBoxes stops all box processes.
func (s *scenario) stopBoxes() {
	boxproc.StopAll(s.boxA, s.boxB, s.boxC, s.boxD)
}

// printLogTails prints the end of every box's log, including the logs of the boxes that were
// killed.
func (s *scenario) printLogTails() {
	logs, _ := filepath.Glob(filepath.Join(s.dir, "*.log")) // the pattern is valid
	for _, log := range logs {
		fmt.Fprintf(s.Out, "last lines of %s:\n%s\n", filepath.Base(log), boxproc.LogTail(log, 12))
	}
}

// printMeasurement prints a line for scripts, unless a narrator tells the story.
func (s *scenario) printMeasurement(words ...any) {
	if s.Narrator == nil {
		fmt.Fprintln(s.Out, words...)
	}
}

func (s *scenario) printMetric(name, value, unit string) { s.printMeasurement(name, value, unit) }

func (s *scenario) printCount(name string, n int, unit string) {
	s.printMetric(name, fmt.Sprint(n), unit)
}

func (s *scenario) printSeconds(name string, d time.Duration) {
	s.printMetric(name, fmt.Sprintf("%.2f", d.Seconds()), "s")
}

// setUpThreeHouses creates the circle, has two more boxes join it, and adds the test user and the
// data of the feature workloads.
func (s *scenario) setUpThreeHouses(ctx context.Context) (err error) {
	for _, one := range []struct {
		box  **boxproc.Box
		name string
	}{{&s.boxA, "a"}, {&s.boxB, "b"}, {&s.boxC, "c"}} {
		if *one.box, err = boxproc.StartOnFreePorts(ctx, s.BinaryPath, s.dir, one.name); err != nil {
			return err
		}
	}
	houseA, houseB, houseC, _ := scenarioHouses()
	if err := s.runCLI(ctx, s.boxA, testPassword, nil, "found", "--circle", "Fire Circle", "--house", houseA.houseName, "--box", houseA.boxName, "--keeper", houseA.keeperLogin); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxA, s.boxB, houseB); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxA, s.boxC, houseC); err != nil {
		return err
	}
	if err := s.runCLI(ctx, s.boxA, testPassword, nil, "account", "add", testUserLogin); err != nil {
		return err
	}
	s.featureWorkloads = newFeatureWorkloads()
	for _, w := range s.featureWorkloads {
		if err := w.setUp(ctx, s); err != nil {
			return err
		}
	}
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxA, houseA.houseName, houseB.houseName, houseC.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_circle_of_three_ready", time.Since(s.startTime))
	return nil
}

// destroyOneOfThreeHouses uploads files to boxA until a random moment, then kills that box and
// deletes its state directory. It checks that the surviving boxes keep working and have every file
// that was acknowledged as stored in two houses.
func (s *scenario) destroyOneOfThreeHouses(ctx context.Context) error {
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
	for _, w := range s.featureWorkloads {
		if err := w.start(ctx, s); err != nil {
			return err
		}
		defer w.cancel()
	}
	start = time.Now()
	up, err := s.startUpload(ctx, s.boxA)
	if err != nil {
		return err
	}
	defer up.stop()
	if err := up.waitForProgress(ctx, moment); err != nil {
		return err
	}
	reads := startReadWorkload(ctx, s.boxB, s.writeLedger, s.Seed)
	defer reads.stop()
	s.albumActivity.startPosting(ctx, s.boxB)
	for _, w := range s.featureWorkloads {
		w.signalFire()
	}
	s.boxA.Kill()
	fireTime := time.Now()
	up.stop()
	if err := os.RemoveAll(s.boxA.StateDir); err != nil {
		return err
	}
	s.boxA = nil
	s.printMetric("fire_uploaded_until_then", fmt.Sprintf("%.0f", float64(up.bytesSent.Load())/1e6), "MB")
	s.printSeconds("fire_uploading_until_then", fireTime.Sub(start))
	firstWrite, err := s.measureFailover(ctx, fireTime, session)
	if err != nil {
		return err
	}
	start = time.Now()
	if err := s.verifySurvivors(ctx, firstWrite); err != nil {
		return err
	}
	s.printSeconds("fire_all_read_at_one_box", time.Since(start))
	for _, w := range s.featureWorkloads {
		if err := w.stopAndReport(ctx, s, fireTime); err != nil {
			return err
		}
	}
	durable, singleCopy := s.writeLedger.countFilesByDurability()
	s.printCount("fire_writes_kept_in_two_houses", durable, "writes")
	s.printCount("fire_writes_kept_in_one_house", singleCopy, "writes")
	return reads.report(s, "fire_reads_during_the_fire")
}

// measureFailover measures how soon after fireTime, when a box was killed, users can work again.
// They log in at another box, load pages with the session cookie that the killed box issued, and
// write files. It returns the time until the first write was acknowledged.
func (s *scenario) measureFailover(ctx context.Context, fireTime time.Time, session *http.Cookie) (time.Duration, error) {
	var login, page, grid time.Duration
	var group errgroup.Group
	group.Go(func() error {
		cookie, err := logIn(ctx, s.boxC) // nobody has logged in at this box before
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
	firstAck, firstDurable, err := measureFirstWriteDelays(ctx, newDAVClient(s.boxB), s.writeLedger, fireTime)
	if err := errors.Join(err, group.Wait()); err != nil {
		return 0, err
	}
	s.printSeconds("fire_logged_in_elsewhere_after", login)
	s.printSeconds("fire_old_session_served_after", page)
	s.printSeconds("fire_photos_seen_elsewhere_after", grid)
	s.printSeconds("fire_first_write_answered_after", firstAck)
	s.printSeconds("fire_first_write_in_two_houses_after", firstDurable)
	return firstAck, nil
}

// verifySurvivors checks that boxB has every file that was acknowledged as stored in two houses.
// firstWrite is the time from the fire to the next acknowledged write.
func (s *scenario) verifySurvivors(ctx context.Context, firstWrite time.Duration) error {
	files := s.writeLedger.durableFiles()
	if err := s.verifyFiles(ctx, s.boxB, files); err != nil {
		return err
	}
	s.tell("  Writing worked again after %.1f s. All %d files that had a second copy survived.", firstWrite.Seconds(), len(files))
	return nil
}

// replaceLostBox has a new box replace the lost one while users read and write, and then verifies
// all data.
func (s *scenario) replaceLostBox(ctx context.Context) (err error) {
	began := time.Now()
	_, houseB, houseC, houseD := scenarioHouses()
	up, err := s.startUpload(ctx, s.boxB) // uploads the remaining files
	if err != nil {
		return err
	}
	defer up.stop()
	reads := startReadWorkload(ctx, s.boxC, s.writeLedger, s.Seed)
	defer reads.stop()
	writes := startWriteWorkload(ctx, s.boxB, s.writeLedger)
	defer writes.stop()
	if s.boxD, err = boxproc.StartOnFreePorts(ctx, s.BinaryPath, s.dir, "d"); err != nil {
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
	if err := s.waitForSpacesCopiedToHouses(ctx, s.boxB, houseB.houseName, houseC.houseName, houseD.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_replaced_under_load_after", time.Since(start))
	writes.stop()
	if err := errors.Join(writes.report(s), reads.report(s, "fire_reads_during_replacement")); err != nil {
		return err
	}
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxB, houseB.houseName, houseC.houseName, houseD.houseName); err != nil {
		return err
	}
	s.printSeconds("fire_safe_again_after", time.Since(start))
	start = time.Now()
	for _, p := range s.uploadSource.paths {
		s.writeLedger.markFileRequired(p, s.uploadSource.hashes[p]) // the upload is complete, so every file must exist, whatever copy count was acknowledged
	}
	for _, box := range []*boxproc.Box{s.boxB, s.boxC, s.boxD} {
		if err := s.verifyFiles(ctx, box, s.writeLedger.durableFiles()); err != nil {
			return err
		}
	}
	s.printSeconds("fire_all_read_at_three_boxes", time.Since(start))
	s.tell("  A new box replaced the lost one. All three houses have every file.")
	errs := []error{s.verifyAlbumActivity(ctx)}
	for _, w := range s.featureWorkloads {
		errs = append(errs, w.verify(ctx, s, s.boxC, s.boxB, s.boxD))
	}
	return errors.Join(errs...)
}

// confirmReplacement has two keepers confirm that boxD replaces boxA.
func (s *scenario) confirmReplacement(ctx context.Context) error {
	a, b, c, d := scenarioHouses()
	if err := s.runCLI(ctx, s.boxB, testPassword, nil, "replace", a.boxName, d.boxName, "--confirm", a.houseName, "--keeper", b.keeperLogin); err != nil {
		return err
	}
	return s.runCLI(ctx, s.boxC, testPassword, nil, "replace", a.boxName, d.boxName, "--confirm", a.houseName, "--keeper", c.keeperLogin)
}

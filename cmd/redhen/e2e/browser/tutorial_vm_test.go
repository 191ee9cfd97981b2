//go:build night

package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"redhen/cmd/redhen/tutorialtest"
	"redhen/images/disk/card"
	"redhen/provision/bootconfig/imager/imagertest"
	"redhen/provision/testtier/testkit"
)

// emulatorTimeout limits a wait for a machine whose processor is emulated.
const emulatorTimeout = 15 * time.Minute

// TestTutorial_WorksWithVirtualMachines follows appliance/docs/tutorial.md from its first step to its
// last. It takes every command from the page, and compares the output with the page's samples.
//
// Both cards also get the files that Raspberry Pi Imager writes for a reader who has Raspberry Pis.
func TestTutorial_WorksWithVirtualMachines(t *testing.T) {
	sh := newTutorialShell(t)
	sh.skip("sudo apt install") // "make setup" has installed the packages
	sh.skip("make card")        // for a Raspberry Pi; TestUpdate_FromSecondMakeCard runs it
	sh.skip("out/redhen login anna@mill-lane.local")
	sh.mustRun("make card BOARD=")
	t.Cleanup(sh.showConsolesAfterFailure)

	sh.addImagerFiles("mill-lane")
	millURL, cutMillsPower := sh.startHouse("make vm HOUSE=1")
	anna := newTutorialReader(t, sh.tutorial, "Anna", millURL)
	anna.openNewBox()
	anna.createRiverside()
	anna.addPhoto(testkit.Value(filepath.Abs(repositoryRoot + "/appliance/frontend/web/home.png")))

	sh.addImagerFiles("oak-street")
	oakURL, cutOaksPower := sh.startHouse("make vm HOUSE=2")
	ben := newTutorialReader(t, sh.tutorial, "Ben", oakURL)
	anna.invite(ben)
	anna.admit(ben)
	ben.see("Now take it home")
	ben.choose("Later")
	anna.checkQuoted("Stored in 2 houses, but on the same network.")
	anna.pollPageForText(millURL, "Stored in 2 houses, but on the same network.")
	anna.checkOnFirstScreen(statusSelector)

	sh.mustRun("make build")
	sh.mustRun("out/redhen login anna@localhost")
	testkit.Eventually(t, emulatorTimeout, 5*time.Second, func() error { return sh.runOnTerminal("out/redhen status") })
	sh.mustRun("out/redhen circle drill")
	cutMillsPower()
	ben.findAnnasPhoto()
	_, cutMillsPower = sh.startHouse("make vm HOUSE=1")

	backupCode := anna.backUpToUSBDisk()
	sh.mustRun("out/redhen backup check")
	report := anna.runSelfTest()
	checkReportIsAnonymous(t, report, backupCode)

	sh.mustRun("out/redhen logout")
	cutMillsPower()
	cutOaksPower()
	sh.mustRun("rm -r")
	if lines := sh.tutorial.Remaining(); len(lines) > 0 {
		t.Errorf("the test has not run these commands of the tutorial: %q", lines)
	}
}

// backUpToUSBDisk is step 8. It returns the backup code.
func (r tutorialReader) backUpToUSBDisk() string {
	r.openSetting("Backups", "Encrypted backups")
	r.choose("On a USB disk")
	r.tap("BACKUP")
	r.fillFields("password", annaPassword)
	r.choose("Use this disk")
	r.see("Confirm code")
	code := evalJS[string](r.phoneBrowser, `document.getElementById("backup-code").textContent`)
	r.fillFields("group", code[strings.LastIndex(code, "-")+1:])
	r.choose("Confirm code")
	r.see("You can unplug the disk.")
	return code
}

// runSelfTest is steps 9 and 10. It returns the report.
func (r tutorialReader) runSelfTest() string {
	r.openSetting("This box", "Diagnostics")
	r.choose("Start quick test")
	r.checkQuoted("Download report")
	// The result can appear a moment before the test has ended and offers its report.
	if !testkit.Poll(emulatorTimeout, time.Second, func() bool { return r.hasText("The test found") && r.hasText("Download report") }) {
		r.failWithPage("waits for the result of the self-test")
	}
	url := evalJS[string](r.phoneBrowser, `[...document.links].find(a => a.textContent.includes("Download report")).href`)
	ctx, cancel := context.WithTimeout(r.ctx, pageTimeout)
	defer cancel()
	return string(testkit.Value(fetchWithCookies(ctx, url)))
}

// privateData describes what the tutorial promises that a report does not contain.
var privateData = map[string]*regexp.Regexp{
	"a name":          regexp.MustCompile(`(?i)\b(anna|ben|riverside|mill|oak)\b`),
	"an IPv4 address": regexp.MustCompile(`\b\d{1,3}(\.\d{1,3}){3}\b`),
	"an IPv6 address": regexp.MustCompile(`(?i)\b[0-9a-f]{4}::`),
	"a MAC address":   regexp.MustCompile(`(?i)\b[0-9a-f]{2}(:[0-9a-f]{2}){5}\b`),
	"a UUID":          regexp.MustCompile(`(?i)\b[0-9a-f]{8}-[0-9a-f]{4}-`),
	"a key or an ID":  regexp.MustCompile(`[A-Za-z0-9]{24}`),
	"a password":      regexp.MustCompile(annaPassword + "|" + benPassword),
}

// checkReportIsAnonymous checks that a self-test report is complete and has no personal details.
func checkReportIsAnonymous(t *testing.T, report, backupCode string) {
	t.Helper()
	for _, part := range []string{"Quick self-test of redhen", "Problem    Network:", "# Kernel warnings", "QEMU HARDDISK"} {
		if !strings.Contains(report, part) {
			t.Errorf("the report lacks %q:\n%s", part, report)
		}
	}
	for what, pattern := range privateData {
		if found := pattern.FindString(report); found != "" {
			t.Errorf("the report contains %s: %s", what, found)
		}
	}
	if strings.Contains(report, backupCode) {
		t.Error("the report contains the backup code")
	}
}

// tutorialShell runs the tutorial's commands in a copy of the source code, for a user who has neither
// a signing key nor a remembered box.
type tutorialShell struct {
	t        *testing.T
	tutorial *tutorialtest.Page
	source   string
	env      []string
}

func newTutorialShell(t *testing.T) tutorialShell {
	sh := tutorialShell{t: t, tutorial: testkit.Value(tutorialtest.Load(repositoryRoot)), source: t.TempDir()}
	copySource := exec.Command("sh", "-c", `git ls-files -z | xargs -0 cp -P --parents -t "$0"`, sh.source)
	copySource.Dir = repositoryRoot
	if out, err := copySource.CombinedOutput(); err != nil {
		t.Fatalf("copy the source code: %v\n%s", err, out)
	}
	// The user shares this computer's caches and its settings for downloads, to save time.
	sh.env = append(os.Environ(), "HOME="+t.TempDir(), "XDG_CONFIG_HOME=", "XDG_CACHE_HOME="+testkit.Value(os.UserCacheDir()), "MAKEFLAGS=")
	for _, name := range []string{"GOENV", "GOCACHE", "GOMODCACHE"} {
		value := testkit.Value(exec.Command("go", "env", name).Output())
		sh.env = append(sh.env, name+"="+strings.TrimSpace(string(value)))
	}
	return sh
}

// showConsolesAfterFailure logs the last output of each virtual machine if the test has failed.
func (sh tutorialShell) showConsolesAfterFailure() {
	if !sh.t.Failed() {
		return
	}
	const shownBytes = 8 << 10
	for _, name := range testkit.Value(filepath.Glob(filepath.Join(sh.source, "out/vm/house*/console"))) {
		output := testkit.Value(os.ReadFile(name))
		sh.t.Logf("%s ends:\n%s", name, output[max(0, len(output)-shownBytes):])
	}
}

// skip records that the test leaves out the command that begins with prefix.
func (sh tutorialShell) skip(prefix string) {
	sh.t.Helper()
	_, err := sh.tutorial.Take(prefix)
	testkit.Must(sh.t, err)
}

// prepare returns the command that begins with prefix, and a process for it that gets Anna's password.
func (sh tutorialShell) prepare(prefix string) (tutorialtest.Command, *exec.Cmd) {
	sh.t.Helper()
	c, err := sh.tutorial.Take(prefix)
	testkit.Must(sh.t, err)
	sh.t.Logf("%s %s", time.Now().Format(time.TimeOnly), c.Line)
	process := exec.Command("sh", "-c", "exec "+c.Line)
	process.Dir = sh.source
	process.Env = sh.env
	process.Stdin = strings.NewReader(annaPassword + "\n")
	return c, process
}

// run runs the command that begins with prefix, and checks its exit code and its output.
func (sh tutorialShell) run(prefix string) error {
	sh.t.Helper()
	c, process := sh.prepare(prefix)
	output, err := process.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", c.Line, err, output)
	}
	return c.CheckOutput(string(output))
}

// runOnTerminal is like run for a command that prints other text into a pipe.
func (sh tutorialShell) runOnTerminal(prefix string) error {
	sh.t.Helper()
	c, process := sh.prepare(prefix)
	output, err := tutorialtest.CaptureTerminal(sh.t, func(terminal *os.File) error {
		process.Stdout = terminal
		process.Stderr = terminal
		return process.Run()
	})
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", c.Line, err, output)
	}
	return c.CheckOutput(output)
}

func (sh tutorialShell) mustRun(prefix string) {
	sh.t.Helper()
	testkit.Must(sh.t, sh.run(prefix))
}

// addImagerFiles writes Imager's files into the image, from which "make vm" copies the next new card.
func (sh tutorialShell) addImagerFiles(hostname string) {
	sh.t.Helper()
	if !strings.Contains(sh.tutorial.Text, "`"+hostname+"`") {
		sh.t.Errorf("the tutorial does not have the host name %s", hostname)
	}
	image := testkit.Value(os.OpenFile(filepath.Join(sh.source, "out/card/redhen-vm-amd64.img"), os.O_RDWR, 0))
	defer image.Close()
	fat := testkit.Value(card.OpenFAT(image))
	for name, content := range imagertest.Tutorial(hostname).Files("") {
		testkit.Must(sh.t, fat.WriteFile(name, []byte(content)))
	}
}

// startHouse runs a "make vm" command until the machine is ready. It returns the URL that the command
// has printed, and a function that presses Ctrl-C.
func (sh tutorialShell) startHouse(prefix string) (url string, cutPower func()) {
	sh.t.Helper()
	c, process := sh.prepare(prefix)
	log := testkit.Value(os.Create(filepath.Join(sh.t.TempDir(), "log")))
	defer log.Close()
	process.Stdout = log
	process.Stderr = log
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM} // make passes SIGTERM on
	testkit.Must(sh.t, process.Start())
	cutPower = sync.OnceFunc(func() {
		syscall.Kill(-process.Process.Pid, syscall.SIGINT) // fails if the command has already ended
		process.Wait()
	})
	sh.t.Cleanup(cutPower)
	var output string
	testkit.Eventually(sh.t, emulatorTimeout, time.Second, func() error {
		output = string(testkit.Value(os.ReadFile(log.Name())))
		if strings.Contains(output, "***") {
			sh.t.Fatalf("%s has failed:\n%s", c.Line, output)
		}
		return c.CheckOutput(output)
	})
	return regexp.MustCompile(`http://\S+`).FindString(output), cutPower
}

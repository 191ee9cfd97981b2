// Command init is the first program that runs on a box. It makes the data partition at
// the first start, has gokrazy set the system up, watches a slot that is on trial, runs
// redhen, and watches that too. What goes wrong on the way becomes a sentence on a page, never a loop of
// restarts.
package main

import (
	"errors"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"time"

	"github.com/gokrazy/gokrazy"

	"redhen/board/kmod"
	"redhen/images/layout"
)

// programs of the image.
const (
	redhenPath    = "/user/redhen"
	initPath      = "/gokrazy/init"
	gokrazyBinDir = "/gokrazy/" // folder of gokrazy's own programs
)

func main() {
	if isModprobe, err := kmod.RunAsModprobe(os.Args[1:]); isModprobe {
		if err != nil {
			os.Exit(1) // most of what the kernel asks for is built in, or for other machines
		}
		return
	}
	if os.Getpid() != 1 {
		log.Fatal("init: this program starts a box and can do nothing else")
	}
	log.SetFlags(0)
	log.SetPrefix("redhen init: ")
	begin := time.Now()
	mountKernelFilesystems()
	s := &bootState{root: os.DirFS("/")}
	s.prepareDataPartition()
	if err := s.withOtherDisksHidden(func() error { return gokrazy.Boot(s.releaseDescription()) }); err != nil {
		s.recordFault(layout.Fault{Code: layout.FaultSetupFailed, Detail: err.Error()})
	}
	s.mountBootPartition()
	loadWifiDrivers()
	s.checkDataMount()
	s.setUpDataDisk()
	hung := consumeHangMarker()
	s.writeFaultsFile()
	s.restoreClock()
	go saveTimePeriodically() // ends with the box
	if s.migration == nil {
		go s.superviseTrial() // the same
	}
	services := s.services()
	log.Printf("up in %v, slot %s", time.Since(begin).Round(time.Millisecond), s.runningSlot())
	if err := gokrazy.SuperviseServices(services); err != nil {
		log.Printf("supervise: %v", err)
	} else {
		go s.manageEthernet() // ends with the box
	}
	if s.canRunRedhen() {
		s.runWatchdog(hung)
	}
	s.serveStatusPage()
	go s.displayStatus() // ends with the box
	if s.migration != nil {
		s.migration.run()
	}
	s.rebootWhenDiskAppears()
	select {}
}

// loadWifiDrivers loads those of the radios. The kernel asks for further parts of them, and
// gets them from this program. Firmware that no image has is taken from the FAT, where
// people can put it.
func loadWifiDrivers() {
	if err := errors.Join(kmod.RegisterModprobe(initPath), kmod.SetFirmwarePath(layout.BootDir+"/firmware")); err != nil {
		log.Print(err)
	}
	for _, name := range kmod.WifiModules() {
		if err := kmod.Load(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Print(err)
		}
	}
}

// canRunRedhen reports whether redhen runs: not without a place for data, where it would take
// itself for a new box, nor while that moves.
func (s *bootState) canRunRedhen() bool { return len(s.fatalMessages) == 0 && s.migration == nil }

// services are what runs on a box.
func (s *bootState) services() []*gokrazy.Service {
	var all []*gokrazy.Service
	for _, name := range []string{"randomd", "ntp"} {
		all = append(all, gokrazy.NewService(exec.Command(gokrazyBinDir+name)))
	}
	if !s.canRunRedhen() {
		return all
	}
	cmd := exec.Command(redhenPath, "run", "--state", layout.StateDir, "--http", ":80", "--boot", layout.BootDir, "--wifi", "--panel")
	if d := layout.PromoteAfterFromCmdline(s.cmdline()); d > 0 {
		cmd.Args = append(cmd.Args, "--promote-after", d.String())
	}
	cmd.Env = append(os.Environ(), "REDHEN_STATE="+layout.StateDir, "HOME="+layout.StateDir)
	return append(all, gokrazy.NewService(cmd))
}

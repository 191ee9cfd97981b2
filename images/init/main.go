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
	program = "/user/redhen"
	self    = "/gokrazy/init"
	modules = "/gokrazy/" // folder of gokrazy's own programs
)

func main() {
	if asked, err := kmod.AsModprobe(os.Args[1:]); asked {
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
	mountKernel()
	s := &system{root: os.DirFS("/")}
	s.prepareData()
	if err := s.alone(func() error { return gokrazy.Boot(s.release()) }); err != nil {
		s.trouble(layout.Fault{Code: layout.NotSetUp, Why: err.Error()})
	}
	s.mountBoot()
	loadDrivers()
	s.dataIsThere()
	s.dataDisk()
	hung := wasHung()
	s.keepTrouble()
	s.setClock()
	go noteClock() // ends with the box
	if s.move == nil {
		go s.guard() // the same
	}
	services := s.services()
	log.Printf("up in %v, slot %s", time.Since(begin).Round(time.Millisecond), s.slot())
	if err := gokrazy.SuperviseServices(services); err != nil {
		log.Printf("supervise: %v", err)
	} else {
		go s.keepCables() // ends with the box
	}
	if s.runs() {
		s.watch(hung)
	}
	s.page()
	go s.show() // ends with the box
	if s.move != nil {
		s.move.run()
	}
	s.awaitDisk()
	select {}
}

// loadDrivers loads those of the radios. The kernel asks for further parts of them, and
// gets them from this program. Firmware that no image has is taken from the FAT, where
// people can put it.
func loadDrivers() {
	if err := errors.Join(kmod.Register(self), kmod.FirmwareFrom(layout.BootDir+"/firmware")); err != nil {
		log.Print(err)
	}
	for _, name := range kmod.Wifi() {
		if err := kmod.Load(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Print(err)
		}
	}
}

// runs reports whether redhen runs: not without a place for data, where it would take
// itself for a new box, nor while that moves.
func (s *system) runs() bool { return len(s.fatal) == 0 && s.move == nil }

// services are what runs on a box.
func (s *system) services() []*gokrazy.Service {
	var all []*gokrazy.Service
	for _, name := range []string{"randomd", "ntp"} {
		all = append(all, gokrazy.NewService(exec.Command(modules+name)))
	}
	if !s.runs() {
		return all
	}
	cmd := exec.Command(program, "run", "--state", layout.StateDir, "--http", ":80", "--boot", layout.BootDir, "--wifi", "--panel")
	if d := layout.PromoteOf(s.cmdline()); d > 0 {
		cmd.Args = append(cmd.Args, "--promote-after", d.String())
	}
	cmd.Env = append(os.Environ(), "REDHEN_STATE="+layout.StateDir, "HOME="+layout.StateDir)
	return append(all, gokrazy.NewService(cmd))
}

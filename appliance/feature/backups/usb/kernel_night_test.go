//go:build night && linux && amd64

package usb

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/board/kmod"
	"redhen/images/build"
	"redhen/images/build/debian"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// TestMain also serves as the only program of the virtual machine.
func TestMain(m *testing.M) {
	if isModprobe, _ := kmod.RunAsModprobe(os.Args[1:]); isModprobe {
		return
	} else if os.Args[0] == "/init" {
		fmt.Println("guest: failed:", runGuest())
		select {}
	}
	os.Exit(m.Run())
}

// TestKernel_DisksSurviveBeingPulledOut pulls a USB disk out of a virtual machine with the images'
// Debian kernel, again and again: in turns right after a commit, and while it is being written. The
// host's kernel may lack FAT and exFAT. The test program must be linked statically.
func TestKernel_DisksSurviveBeingPulledOut(t *testing.T) {
	kernel, err := (&debian.PackageStore{}).FetchKernel(t.Context(), "amd64")
	testkit.Must(t, err)
	files, err := kernel.Modules(strings.Fields(`fs/ext4 fs/fat fs/exfat fs/nls/nls_cp437 fs/nls/nls_ascii fs/nls/nls_utf8
		crypto/crc32c_generic drivers/scsi/sd_mod drivers/usb/host/xhci* drivers/usb/storage/usb-storage`))
	testkit.Must(t, err)
	files["init"] = testkit.Value(os.ReadFile("/proc/self/exe"))
	dir := t.TempDir()
	testkit.Must(t, os.WriteFile(dir+"/initramfs", build.EncodeInitramfs(files), 0o600))
	qemu := exec.CommandContext(t.Context(), testtier.RequireTool(t, "qemu-system-x86_64"), "-accel", "tcg", "-cpu", "max", "-m", "512",
		"-nographic", "-nic", "none", "-no-reboot", "-device", "qemu-xhci", "-monitor", "unix:"+dir+"/monitor,server,nowait",
		"-kernel", kernel.ImagePath(), "-initrd", dir+"/initramfs", "-append", "console=ttyS0 loglevel=3 panic=-1")
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	console := bufio.NewScanner(testkit.Value(qemu.StdoutPipe()))
	testkit.Must(t, qemu.Start())
	t.Cleanup(func() { qemu.Wait() })
	waitFor := func(text string) {
		for console.Scan() {
			if t.Logf("%q", console.Text()); strings.Contains(console.Text(), "guest: "+text) {
				return
			} else if strings.Contains(console.Text(), "guest: failed") {
				break
			}
		}
		t.Fatalf("the guest has not said %q", text)
	}
	waitFor("ready")
	monitor := testkit.Value(net.Dial("unix", dir+"/monitor"))
	defer monitor.Close()
	go io.Copy(io.Discard, monitor)
	for mkfs, rounds := range map[string]int{"mkfs.exfat -c 32K": 4, "mkfs.vfat -F 32": 8, "mkfs.ext4": 2} {
		image, args := dir+"/"+mkfs[5:9], strings.Fields(mkfs)
		testkit.Must(t, errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 2<<30),
			exec.Command(testtier.RequireTool(t, args[0]), append(args[1:], image)...).Run()))
		for round := range rounds {
			id := fmt.Sprint(path.Base(image), round)
			fmt.Fprintf(monitor, "drive_add 0 file=%s,format=raw,if=none,cache=unsafe,id=%s\ndevice_add usb-storage,drive=%[2]s,id=usb-%[2]s\n", image, id)
			waitFor("committed")
			time.Sleep(rand.N(2 * time.Second))
			fmt.Fprintf(monitor, "device_del usb-%s\n", id)
			waitFor("unplugged")
		}
	}
}

// runGuest writes backups to each disk that is plugged in, until it is pulled out.
func runGuest() error {
	var err error
	for kind, dir := range map[string]string{"devtmpfs": "/dev", "proc": "/proc", "sysfs": "/sys"} {
		err = errors.Join(err, os.MkdirAll(dir, 0o755), syscall.Mount(kind, dir, kind, 0, ""))
	}
	// Early writeback leaves half-written files on the disk.
	err = errors.Join(err, kmod.RegisterModprobe("/init"), os.WriteFile("/proc/sys/vm/dirty_background_bytes", []byte("300000"), 0))
	for _, module := range strings.Fields("ext4 vfat exfat nls_cp437 nls_ascii nls_utf8 sd_mod xhci_pci usb_storage") {
		err = errors.Join(err, kmod.Load(module))
	}
	if err != nil {
		return err
	}
	fmt.Println("guest: ready")
	disks := NewDisks(&Machine{RootFS: os.DirFS("/"), MountDir: "/mnt"})
	for committed, round := map[string]int{}, 0; ; time.Sleep(200 * time.Millisecond) {
		for _, v := range disks.Volumes() {
			m, err := disks.Mount(v.ID, true)
			if err != nil {
				return err
			}
			count, afterCommit := committed[v.ID], func() {}
			if round++; round%2 == 1 {
				afterCommit = func() {
					for len(disks.Volumes()) > 0 {
						time.Sleep(200 * time.Millisecond)
					}
				}
			}
			err = checkAndWrite(m.Path, &count, afterCommit)
			if committed[v.ID] = count; !errors.Is(m.Close(), ErrUnplugged) {
				return err
			}
			fmt.Println("guest: unplugged", v.FileSystem, "with", count, "objects:", err)
		}
	}
}

func guestObject(n int) (format.Name, []byte) {
	sum := sha256.Sum256(fmt.Append(nil, n))
	return format.Name(sum[:]), bytes.Repeat(sum[:], 1+int(sum[31])*8)
}

// checkAndWrite adds snapshots until an error occurs. After the first, it reads everything back, since
// new files would overwrite those whose clusters are marked as free. After the second, it calls
// afterCommit.
func checkAndWrite(root string, committed *int, afterCommit func()) error {
	ctx, own := context.Background(), bytes.Repeat([]byte("mine"), 50_000)
	if *committed == 0 {
		os.WriteFile(root+"/Taxes.txt", own, 0o600)
	}
	dir, err := store.Open(store.Config{Dir: root + "/redhen-backup/circle"})
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Names(ctx)
	for n := 0; n < *committed && err == nil; n++ {
		if name, _ := guestObject(n); !names.Has(name) {
			err = fmt.Errorf("committed object %d is missing", n)
		}
	}
	if count := dir.Usage().Snapshots; err == nil && count < *committed/100 {
		err = fmt.Errorf("%d of %d committed snapshots are left", count, *committed/100)
	}
	for run := 0; err == nil; run++ {
		end := *committed + 100
		for n := *committed; n < end && err == nil; n++ {
			name, data := guestObject(n)
			names.Add(name)
			err = dir.Put(ctx, name, data)
		}
		if err == nil {
			err = dir.Commit(ctx, []byte("header"), names)
		}
		if err == nil {
			*committed = end
		}
		if err == nil && run == 0 {
			os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0)
			if err = dir.Scrub(ctx); dir.Usage().Dropped > 0 {
				return fmt.Errorf("%d files were damaged", dir.Usage().Dropped)
			} else if b, _ := os.ReadFile(root + "/Taxes.txt"); !bytes.Equal(b, own) {
				return errors.New("the user's own file has changed")
			}
		} else if err == nil && run == 1 {
			fmt.Println("guest: committed", end, "objects")
			afterCommit()
		}
	}
	return err
}

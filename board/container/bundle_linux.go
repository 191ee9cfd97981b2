package container

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/profiles/seccomp"
	"github.com/moby/sys/user"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
)

const (
	hostname           = "service"
	oomScoreAdjustment = 1000 // when the box runs out of memory, the kernel kills programs first
	maxOpenFiles       = 4096 // the kernel's default hard limit, which needs no privilege
)

// bundle is what crun needs to start a container (the OCI runtime specification). Its directory is
// a tmpfs, so secrets in the environment never reach a disk.
type bundle struct {
	Spec
	id      string // crun's name for the container, which differs from that of any earlier one
	dir     string
	process specs.Process
	mounts  []specs.Mount
}

func (b *bundle) path(name string) string { return filepath.Join(b.dir, name) }
func (b *bundle) overlayDir() string      { return filepath.Join(b.Disk.Path(), ".overlay") }

// prepare mounts the root file system and the volumes below b.dir.
func (b *bundle) prepare() error {
	if err := b.mountRoot(); err != nil {
		return wrap(ErrNoDisk, err)
	}
	u, err := b.lookUpUser()
	if err != nil {
		return wrap(ErrUnknownUser, err)
	}
	b.process = b.processFor(u)
	for _, file := range [][2]string{
		{"resolv.conf", "nameserver " + gatewayAddr.String()},
		{"hosts", fmt.Sprintf("127.0.0.1 localhost\n::1 localhost\n%s %s", b.Network.addr, hostname)},
	} {
		source := b.path(file[0])
		if err := errors.Join(os.WriteFile(source, []byte(file[1]+"\n"), 0o644), os.Chmod(source, 0o644)); err != nil {
			return err
		}
		b.mounts = append(b.mounts, newMount("/etc/"+file[0], "bind", source, "bind ro nodev noexec"))
	}
	for i, target := range slices.Sorted(maps.Keys(b.Volumes)) { // a parent comes before its children
		name := fmt.Sprint("volume", i)
		if err := errors.Join(b.initVolume(target, u), b.bind(b.Volumes[target], name)); err != nil {
			return wrap(ErrNoDisk, err)
		}
		b.mounts = append(b.mounts, newMount(target, "bind", b.path(name), "bind nodev"))
	}
	return nil
}

// bind mounts a directory in the bundle, where crun can reach it with the IDs of the container.
func (b *bundle) bind(source, name string) error {
	return errors.Join(os.Mkdir(b.path(name), 0o700), os.NewSyscallError("mount "+source, unix.Mount(source, b.path(name), "", unix.MS_BIND, "")))
}

// mountRoot mounts the image with an empty overlay.
func (b *bundle) mountRoot() error {
	const flags = unix.MS_NODEV | unix.MS_NOSUID
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", b.dir, "tmpfs", flags, "mode=711,size=16m"); err != nil {
		return os.NewSyscallError("mount tmpfs", err)
	}
	upper, work, root := b.overlayDir()+"/upper", b.overlayDir()+"/work", int(b.Disk.IDOffset())
	if err := errors.Join(os.RemoveAll(b.overlayDir()), os.MkdirAll(upper, 0o700), os.Mkdir(work, 0o700),
		os.Chmod(upper, 0o755), os.Chown(upper, root, root), b.bind(b.RootFS, "image"), os.Mkdir(b.path("rootfs"), 0o700)); err != nil {
		return err
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", b.path("image"), upper, work)
	return os.NewSyscallError("mount overlay", unix.Mount("overlay", b.path("rootfs"), "overlay", flags, options))
}

// findInImage returns the path of a file of the image if it has the given type, and otherwise "".
// Symbolic links are resolved as they are in the container.
func (b *bundle) findInImage(name string, kind fs.FileMode) string {
	root, err := os.Open(b.path("image"))
	if err != nil {
		return ""
	}
	defer root.Close()
	fd, err := -1, error(unix.EAGAIN)
	for err == unix.EAGAIN { // a rename or a mount elsewhere has interrupted the lookup
		fd, err = unix.Openat2(int(root.Fd()), name, &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT})
	}
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	found, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // after an error, Lstat fails
	if info, err := os.Lstat(found); err != nil || info.Mode().Type() != kind {
		return ""
	}
	return found
}

func (b *bundle) lookUpUser() (*user.ExecUser, error) {
	var tables [2]io.Reader
	for i, name := range []string{"etc/passwd", "etc/group"} {
		if f, err := os.Open(b.findInImage(name, 0)); err == nil {
			defer f.Close()
			tables[i] = io.LimitReader(f, 1<<20)
		}
	}
	u, err := user.GetExecUser(b.User, &user.ExecUser{Home: "/"}, tables[0], tables[1])
	if err == nil && slices.ContainsFunc(append([]int{u.Uid, u.Gid}, u.Sgids...), func(id int) bool { return id < 0 || id >= IDCount }) {
		return nil, fmt.Errorf("user %q has an ID above %d", b.User, IDCount-1)
	}
	return u, err
}

// initVolume fills an empty volume from the image. If the image has no such directory, the volume
// belongs to the program's user.
func (b *bundle) initVolume(target string, u *user.ExecUser) error {
	dir, offset := b.Volumes[target], int(b.Disk.IDOffset())
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(dir, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Readdirnames(1); err != io.EOF {
		return err
	}
	source := b.findInImage(target, fs.ModeDir)
	if source == "" {
		return errors.Join(f.Chown(offset+u.Uid, offset+u.Gid), f.Chmod(0o755))
	}
	return filepath.Walk(source, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return copyEntry(name, dir+strings.TrimPrefix(name, source), info)
	})
}

// copyEntry copies a file, a symbolic link or an empty directory, with its owner and mode.
func copyEntry(from, to string, info fs.FileInfo) (err error) {
	switch info.Mode().Type() {
	case fs.ModeDir:
		err = errors.Join(os.MkdirAll(to, 0o700), os.Chmod(to, info.Mode()))
	case fs.ModeSymlink:
		target, _ := os.Readlink(from) // an empty target fails below
		err = os.Symlink(target, to)
	case 0:
		source, openErr := os.Open(from)
		defer source.Close()
		copied, createErr := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		_, err = io.Copy(copied, source) // the methods of a nil file return errors
		err = errors.Join(openErr, createErr, err, copied.Chmod(info.Mode().Perm()), copied.Close())
	default:
		return nil
	}
	var st unix.Stat_t
	return errors.Join(err, unix.Lstat(from, &st), os.Lchown(to, int(st.Uid), int(st.Gid)))
}

func (b *bundle) processFor(u *user.ExecUser) specs.Process {
	capabilities := strings.Fields("CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_SETUID CAP_SETGID CAP_KILL")
	p := specs.Process{
		Args: b.Args, Env: slices.Clone(b.Env), Cwd: path.Join("/", b.WorkDir),
		User:            specs.User{UID: uint32(u.Uid), GID: uint32(u.Gid), Umask: new(uint32(0o022))},
		Capabilities:    &specs.LinuxCapabilities{Bounding: capabilities},
		Rlimits:         []specs.POSIXRlimit{{Type: "RLIMIT_NOFILE", Soft: maxOpenFiles, Hard: maxOpenFiles}, {Type: "RLIMIT_CORE"}},
		NoNewPrivileges: true, OOMScoreAdj: new(oomScoreAdjustment),
	}
	if u.Uid == 0 {
		p.Capabilities.Permitted, p.Capabilities.Effective = capabilities, capabilities
	}
	for _, group := range u.Sgids {
		p.User.AdditionalGids = append(p.User.AdditionalGids, uint32(group))
	}
	for _, v := range [][2]string{{"PATH=", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, {"HOME=", u.Home}} {
		if !slices.ContainsFunc(p.Env, func(set string) bool { return strings.HasPrefix(set, v[0]) }) {
			p.Env = append(p.Env, v[0]+v[1])
		}
	}
	return p
}

func newMount(target, kind, source, options string) specs.Mount {
	return specs.Mount{Destination: target, Type: kind, Source: source, Options: strings.Fields("nosuid " + options)}
}

// writeConfig writes config.json for a container that joins the namespaces of the process initPID.
func (b *bundle) writeConfig(initPID int) (err error) {
	join := func(name string) string { return fmt.Sprintf("/proc/%d/ns/%s", initPID, name) }
	disk := specs.LinuxBlockIODevice{Major: int64(unix.Major(b.Disk.device)), Minor: int64(unix.Minor(b.Disk.device))}
	config := specs.Spec{
		Version: "1.0.2", Hostname: hostname, Root: &specs.Root{Path: b.path("rootfs")}, Process: &b.process,
		Mounts: append([]specs.Mount{ // the content of each tmpfs counts as the program's memory
			newMount("/proc", "proc", "proc", "nodev noexec"),
			newMount("/dev", "tmpfs", "tmpfs", "noexec mode=755 size=1m"),
			newMount("/dev/pts", "devpts", "devpts", "noexec newinstance ptmxmode=0666 mode=0620 max=64"),
			newMount("/dev/shm", "tmpfs", "shm", fmt.Sprint("nodev noexec mode=1777 size=", b.MemoryBytes/4)),
			newMount("/tmp", "tmpfs", "tmpfs", fmt.Sprint("nodev mode=1777 size=", b.MemoryBytes/2)),
			newMount("/sys/fs/cgroup", "cgroup", "cgroup", "nodev noexec ro"),
		}, b.mounts...),
		Linux: &specs.Linux{
			UIDMappings: []specs.LinuxIDMapping{{HostID: b.Disk.IDOffset(), Size: IDCount}},
			GIDMappings: []specs.LinuxIDMapping{{HostID: b.Disk.IDOffset(), Size: IDCount}},
			Namespaces: []specs.LinuxNamespace{
				{Type: "network", Path: join("net")}, {Type: "pid", Path: join("pid")}, {Type: "user", Path: join("user")},
				{Type: "mount"}, {Type: "ipc"}, {Type: "uts"}, {Type: "cgroup"},
			},
			CgroupsPath: "/" + b.Disk.key + "/" + b.id,
			Resources: &specs.LinuxResources{ // Java, Go and others adapt to the limits of their own cgroup
				Memory: &specs.LinuxMemory{Limit: &b.MemoryBytes},
				CPU:    &specs.LinuxCPU{Quota: new(cpuQuotaMicros()), Period: new(uint64(cpuPeriodMicros))},
				// With cgroup v1, the parent's limit on writes does not apply to its children.
				BlockIO: &specs.LinuxBlockIO{ThrottleWriteBpsDevice: []specs.LinuxThrottleDevice{{LinuxBlockIODevice: disk, Rate: maxWriteBytesPerSecond}}},
			},
			// Docker's lists, and the files that identify the box's hardware and disks.
			MaskedPaths: strings.Fields(`/proc/acpi /proc/asound /proc/interrupts /proc/kcore /proc/keys /proc/latency_stats
				/proc/sched_debug /proc/scsi /proc/timer_list /proc/timer_stats /proc/cmdline /proc/partitions /proc/diskstats`),
			ReadonlyPaths: strings.Fields("/proc/bus /proc/fs /proc/irq /proc/sys /proc/sysrq-trigger"),
		},
	}
	if config.Linux.Seccomp, err = seccomp.GetDefaultProfile(&config); err != nil {
		return err
	}
	text, err := json.Marshal(config)
	return errors.Join(err, os.WriteFile(b.path("config.json"), text, 0o600))
}

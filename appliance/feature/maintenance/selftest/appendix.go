package selftest

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"redhen/appliance/system/update"
	"redhen/board"
	"redhen/board/disk"
	"redhen/board/kmsg"
	"redhen/images/layout"
)

// maxKernelWarnings is the number of kernel warnings that a report keeps.
const maxKernelWarnings = 60

// addKernelWarnings appends the kernel's warnings to r, and keeps the newest. It skips messages
// that r already has, because every boot of a full test repeats most of them.
func (t *Tester) addKernelWarnings(r *Report) {
	records, err := t.cfg.KernelLog()
	r.KernelLogRead = r.KernelLogRead || err == nil
	anonymize := kmsg.NewAnonymizer(slices.Concat(t.cfg.PrivateNames(), board.Read(t.cfg.MachineFS).SerialNumbers()))
	for _, w := range kmsg.Warnings(records, maxKernelWarnings) {
		w.Text = anonymize(w.Text)
		if !slices.ContainsFunc(r.KernelWarnings, func(line string) bool { return strings.HasSuffix(line, "] "+w.Text) }) {
			r.KernelWarnings = append(r.KernelWarnings, w.String())
		}
	}
	r.KernelWarnings = r.KernelWarnings[max(0, len(r.KernelWarnings)-maxKernelWarnings):]
}

// describeError names the cause of an error without its text, whose paths may contain a user's name.
func describeError(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if errors.Is(err, update.ErrCopyDiffers) {
		return update.ErrCopyDiffers.Error()
	}
	return "unexpected error"
}

// readText returns the trimmed content of a small file, or "" if the file cannot be read.
func readText(fsys fs.FS, name string) string {
	b, _ := layout.ReadSmallFile(fsys, name)
	return strings.TrimSpace(string(b))
}

// captureSystemFiles returns the files that package board reads on this machine, as a test fixture.
func (t *Tester) captureSystemFiles() string {
	r := &recorder{FS: t.cfg.MachineFS, entries: map[string]string{}}
	board.Read(r)
	_, _ = disk.VolumeOf(r, t.cfg.StateDir) // only the files that it reads matter
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.entries)) {
		b.WriteString(r.entries[name])
	}
	return b.String()
}

// recorder is a file system that records the files and symbolic links that are read through it.
type recorder struct {
	fs.FS
	entries map[string]string // lines of a fixture, by path
}

// Open implements fs.FS. It reads a file separately for the record, and ignores directories.
func (r *recorder) Open(name string) (fs.File, error) {
	if b, err := fs.ReadFile(r.FS, name); err == nil {
		if content, ok := publicContent(name, string(b)); ok {
			resolved := r.resolve(name)
			r.entries[resolved] = formatFile(resolved, content)
		}
	}
	return r.FS.Open(name)
}

// ReadLink implements fs.ReadLinkFS.
func (r *recorder) ReadLink(name string) (string, error) {
	r.resolve(name)
	return fs.ReadLink(r.FS, name)
}

// Lstat implements fs.ReadLinkFS.
func (r *recorder) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(r.FS, name) }

// resolve returns the path of a file in /sys without symbolic links, and records the links. A link
// in sysfs is relative, and its target contains no further link.
func (r *recorder) resolve(name string) (resolved string) {
	if !strings.HasPrefix(name, "sys/") {
		return name // fixtures have proc/self and proc/device-tree as directories
	}
	for element := range strings.SplitSeq(name, "/") {
		resolved = path.Join(resolved, element)
		if target, err := fs.ReadLink(r.FS, resolved); err == nil {
			r.entries[resolved] = resolved + " -> " + target + "\n"
			resolved = path.Join(path.Dir(resolved), target)
		}
	}
	return resolved
}

// publicContent returns the part of a system file that identifies neither a device nor a user. It
// returns false if no part does.
func publicContent(name, content string) (string, bool) {
	base, keep := path.Base(name), []string(nil)
	switch base {
	case "mountinfo":
		content = publicMounts(content)
		return content, content != ""
	case "cpuinfo": // a Raspberry Pi has its serial number here
		keep = []string{"flags"}
	case "meminfo":
		keep = []string{"MemTotal:", "MemAvailable:"}
	case "uevent": // has the partition's UUID, and a name that a user may have chosen
		keep = []string{"PARTNAME=redhen"}
	default:
		identifies := func(word string) bool { return strings.Contains(base, word) }
		return content, !slices.ContainsFunc([]string{"serial", "uuid", "address", "cid", "wwid", "eui", "asset"}, identifies)
	}
	var kept strings.Builder
	for line := range strings.Lines(content) {
		if i := slices.IndexFunc(keep, func(prefix string) bool { return strings.HasPrefix(line, prefix) }); i >= 0 {
			kept.WriteString(line)
			keep = slices.Delete(keep, i, i+1) // cpuinfo repeats its lines for each core
		}
	}
	return kept.String(), kept.Len() > 0
}

// publicMounts reduces /proc/self/mountinfo to the mount points that redhen itself defines, without
// their sources and options.
func publicMounts(table string) (public string) {
	known := []string{"/", layout.BootDir, layout.DataPartitionMountDir, layout.StateDir, layout.DataDiskMountDir, "/var/lib/redhen"}
	for line := range strings.Lines(table) {
		head, tail, _ := strings.Cut(line, " - ")
		if f, g := strings.Fields(head), strings.Fields(tail); len(f) >= 6 && len(g) >= 3 && slices.Contains(known, f[4]) {
			mode := func(options string) string { first, _, _ := strings.Cut(options, ","); return first }
			public += strings.Join([]string{f[0], f[1], f[2], "/", f[4], mode(f[5]), "-", g[0], "none", mode(g[2])}, " ") + "\n"
		}
	}
	return public
}

// formatFile returns the lines of a fixture that describe one file.
func formatFile(name, content string) string {
	text := strings.TrimSuffix(content, "\n")
	switch {
	case strings.HasPrefix(name, "proc/device-tree/"): // binary, without a final newline
		text = content
	case strings.Contains(text, "\n") || strings.Contains(text, ": "):
		return name + ":\n  " + strings.ReplaceAll(text, "\n", "\n  ") + "\n"
	}
	return name + ": " + strings.NewReplacer(`\x00`, `\0`, ":", `\x3a`, ">", `\x3e`).Replace(kmsg.Escape(text)) + "\n"
}

// Package build makes images and update files: gokrazy builds the root of an instance,
// and the rest is put around it here, the same bytes each time.
package build

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/images/build/debian"
	"redhen/images/layout"
	"redhen/images/update/selfupdate"
)

// Config says what to bake. Board, Module and Out are needed.
type Config struct {
	Board       layout.Board
	ModuleDir   string // folder of redhen's go.mod
	OutputDir   string // folder for what is made; made if it is missing
	ReleaseName string // for people; empty: from the last commit
	// ReleaseNumber is the time of the release in Unix seconds: a later one has a larger one, files
	// bear it, and a clock that shows less is wrong. 0: the last commit's time.
	ReleaseNumber uint64
	// SigningKey signs the update file, and boxes with this image trust it. Nil: it is unsigned.
	SigningKey ed25519.PrivateKey
	// ExtraTrustedKeys are further keys whose updates boxes with this image install. With neither they
	// install none.
	ExtraTrustedKeys []ed25519.PublicKey
	// DownloadURL is where people will get what is made, a folder; empty: the manifest for
	// Raspberry Pi Imager is of use on this computer alone.
	DownloadURL string
	// BinaryOverride stands in for redhen, in tests.
	BinaryOverride string
	// DebianPackages has what is taken from there; nil: a Store that follows Debian's updates.
	DebianPackages *debian.PackageStore
	// Minimal leaves out what comes from Debian, for radios, and packs the root without
	// compressing it: a virtual machine that only starts wants no more.
	Minimal bool
	// ExtraKernelArgs is added to the kernel's command lines.
	ExtraKernelArgs string
	Log             io.Writer // nil = none
}

// releaseTime is the time that every file bears.
func (c *Config) releaseTime() time.Time { return time.Unix(int64(c.ReleaseNumber), 0).UTC() }

func (c *Config) validate(ctx context.Context) error {
	if err := c.Board.Validate(); err != nil {
		return err
	}
	if c.ModuleDir == "" || c.OutputDir == "" {
		return errors.New("bake: folder of the module or of the results is missing")
	}
	if c.Log == nil {
		c.Log = io.Discard
	}
	if c.DebianPackages == nil {
		c.DebianPackages = &debian.PackageStore{Log: c.Log}
	}
	if len(c.trustedKeys()) > layout.MaxTrustedKeys {
		return fmt.Errorf("bake: more than %d keys are trusted", layout.MaxTrustedKeys)
	}
	if c.ReleaseName == "" || c.ReleaseNumber == 0 {
		at, hash, err := LastCommit(ctx, c.ModuleDir)
		if err != nil {
			return fmt.Errorf("bake: no release was named: %w", err)
		}
		c.ReleaseNumber, c.ReleaseName = cmp.Or(c.ReleaseNumber, at), cmp.Or(c.ReleaseName, hash)
	}
	if y := c.releaseTime().Year(); y < 1980 || y > 2107 { // a FAT knows no other dates
		return fmt.Errorf("bake: the number %d is no time of a release", c.ReleaseNumber)
	}
	return nil
}

// LastCommit returns when the last commit of a module was made, in Unix seconds, and its
// short hash.
func LastCommit(ctx context.Context, module string) (at uint64, hash string, err error) {
	out, err := exec.CommandContext(ctx, "git", "-C", module, "log", "-1", "--format=%ct %h").Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &at, &hash)
	}
	if err != nil {
		return 0, "", fmt.Errorf("the last commit is not known: %w", err)
	}
	return at, hash, nil
}

// trustedKeys are the keys whose updates boxes with the image install, each once.
func (c *Config) trustedKeys() (keys []ed25519.PublicKey) {
	all := c.ExtraTrustedKeys
	if c.SigningKey != nil {
		all = append([]ed25519.PublicKey{c.SigningKey.Public().(ed25519.PublicKey)}, c.ExtraTrustedKeys...)
	}
	for _, k := range all {
		if !slices.ContainsFunc(keys, func(o ed25519.PublicKey) bool { return o.Equal(k) }) {
			keys = append(keys, k)
		}
	}
	return keys
}

// imageMetadata is what the image says of itself.
func (c *Config) imageMetadata() layout.ReleaseInfo {
	return layout.ReleaseInfo{Board: c.Board, Release: c.ReleaseName, Number: c.ReleaseNumber, Level: layout.FormatLevel}
}

// CreateRootTree has gokrazy build the root of a board's instance, unpacks it at dir, which is not
// there yet, and adds what comes from Debian.
func CreateRootTree(ctx context.Context, c Config, dir string) error {
	if err := c.validate(ctx); err != nil {
		return err
	}
	packed := dir + ".gok"
	defer os.Remove(packed)
	packed, err := filepath.Abs(packed)
	if err != nil {
		return err
	}
	gok := exec.CommandContext(ctx, "go", "run", "github.com/gokrazy/tools/cmd/gok",
		"--parent_dir", "images", "-i", string(c.Board), "overwrite", "--root", packed)
	gok.Dir = c.ModuleDir
	if err := runCommand(gok, c.Log); err != nil {
		return fmt.Errorf("gok: %w", err)
	}
	if err := runCommand(exec.CommandContext(ctx, "unsquashfs", "-quiet", "-no-progress", "-no-xattrs", "-dest", dir, packed), c.Log); err != nil {
		return err
	}
	if err := makeDirsWritable(dir); err != nil || c.Minimal {
		return err
	}
	return c.DebianPackages.AddWifi(ctx, c.Board.Arch(), dir)
}

// makeDirsWritable lets the folders of a tree be changed, and removed later.
func makeDirsWritable(tree string) error {
	return filepath.WalkDir(tree, func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() {
			return os.Chmod(path, 0o755)
		}
		return err
	})
}

// runCommand runs a program; what it says stands in the error.
func runCommand(cmd *exec.Cmd, log io.Writer) error {
	output := &strings.Builder{}
	cmd.Stdout, cmd.Stderr = io.MultiWriter(log, output), io.MultiWriter(log, output)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, lastLines(output.String()))
	}
	return nil
}

func lastLines(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[max(0, len(lines)-5):], " / ")
}

// PackRootFS packs a tree as the root of an image, with what the image says of itself. The
// tree is changed.
func PackRootFS(ctx context.Context, c Config, tree, packed string) error {
	if err := c.validate(ctx); err != nil {
		return err
	}
	if err := finalizeRootTree(&c, tree); err != nil {
		return fmt.Errorf("finish root: %w", err)
	}
	os.Remove(packed) // mksquashfs would add to it
	at := fmt.Sprint(c.ReleaseNumber)
	cmd := exec.CommandContext(ctx, "mksquashfs", tree, packed, "-quiet", "-no-progress", "-noappend", "-all-root", "-no-xattrs",
		"-comp", "gzip", "-b", "256K", "-reproducible", "-mkfs-time", at, "-all-time", at)
	if c.Minimal {
		cmd.Args = append(cmd.Args, "-noI", "-noD", "-noF")
	}
	cmd.Env = withoutEnvVar(os.Environ(), "SOURCE_DATE_EPOCH") // it does not go with the times above
	return runCommand(cmd, c.Log)
}

func withoutEnvVar(env []string, name string) (rest []string) {
	for _, e := range env {
		if !strings.HasPrefix(e, name+"=") {
			rest = append(rest, e)
		}
	}
	return rest
}

// finalizeRootTree adds to a tree what gok does not know of, and takes out what it took from the
// computer that bakes.
func finalizeRootTree(c *Config, tree string) error {
	if err := os.RemoveAll(filepath.Join(tree, "etc/localtime")); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(tree, layout.BootDir), 0o755); err != nil {
		return err
	}
	dir := filepath.Join(tree, layout.ReleaseInfoDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	about, err := json.Marshal(c.imageMetadata())
	if err != nil {
		return err
	}
	trusted := ""
	for _, k := range c.trustedKeys() {
		trusted += hex.EncodeToString(k) + "\n"
	}
	for name, text := range map[string]string{layout.ReleaseInfoFile: string(about) + "\n", layout.TrustedKeysFile: trusted} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return stampBinary(c, filepath.Join(tree, selfupdate.ExePathInImage))
}

// stampBinary has the program of a tree say the same of itself, for when it runs outside of the image.
func stampBinary(c *Config, path string) error {
	b, err := os.ReadFile(cmp.Or(c.BinaryOverride, path))
	if err != nil {
		return err
	}
	if b, err = (selfupdate.Stamp{ReleaseInfo: c.imageMetadata(), TrustedKeys: c.trustedKeys()}).ApplyTo(b); err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", b, 0o755); err != nil {
		return err
	}
	return os.Rename(path+".new", path) // one that runs cannot be written to
}

// hashFile returns the SHA-256 and the size of a file.
func hashFile(path string) (s [32]byte, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return s, 0, err
	}
	defer f.Close()
	h := sha256.New()
	size, err = io.Copy(h, f)
	return [32]byte(h.Sum(nil)), size, err
}

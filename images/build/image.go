package build

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
	"redhen/provision/seed"
)

// Names of what Bake makes, in the folder of results.
func (c *Config) outputPath(ext string) string {
	return filepath.Join(c.OutputDir, c.Board.ReleaseFileName(ext))
}

// ImagePath is the path of a board's image in a folder of results.
func ImagePath(out string, b layout.Board) string {
	return (&Config{OutputDir: out, Board: b}).outputPath(".img")
}

// UpdatePath is the path of its update file.
func UpdatePath(out string, b layout.Board) string {
	return (&Config{OutputDir: out, Board: b}).outputPath(".update")
}

// BinaryPath is the path of its redhen, for any Linux with that processor.
func BinaryPath(out string, b layout.Board) string {
	return filepath.Join(out, "redhen-linux-"+b.Arch())
}

// Result is what Bake made.
type Result struct {
	layout.ReleaseInfo
	RootTreeDir string     // the root as a folder
	RootFSPath  string     // its squashfs
	Artifacts   []Artifact // for people: what, how large, how long it took, its hash
}

// Artifact is one thing that was made.
type Artifact struct {
	Name          string
	Size          int64
	SHA256        [32]byte
	BuildDuration time.Duration
}

// String is one line of the table that make image prints.
func (l Artifact) String() string {
	return fmt.Sprintf("%-34s %6.1f MiB %7.1f s  %s", l.Name, float64(l.Size)/(1<<20), l.BuildDuration.Seconds(), hex.EncodeToString(l.SHA256[:]))
}

// BuildArtifacts makes everything of one board: image, update file, compressed image, program,
// checksums and, for Raspberry Pis, the manifest for their Imager.
func BuildArtifacts(ctx context.Context, c Config) (Result, error) {
	if err := c.validate(ctx); err != nil {
		return Result{}, err
	}
	if err := os.MkdirAll(c.OutputDir, 0o755); err != nil {
		return Result{}, err
	}
	r := Result{ReleaseInfo: c.imageMetadata(), RootTreeDir: c.outputPath(".tree"), RootFSPath: c.outputPath(".root")}
	if err := os.RemoveAll(r.RootTreeDir); err != nil {
		return r, err
	}
	begin := time.Now()
	if err := CreateRootTree(ctx, c, r.RootTreeDir); err != nil {
		return r, err
	}
	if err := PackRootFS(ctx, c, r.RootTreeDir, r.RootFSPath); err != nil {
		return r, err
	}
	if err := r.addArtifact(&begin, r.RootFSPath); err != nil {
		return r, err
	}
	for _, step := range []struct {
		path   string
		create func(context.Context, *Config, string) error
	}{
		{c.outputPath(".img"), func(ctx context.Context, c *Config, to string) error { return WriteImage(ctx, *c, r.RootFSPath, to) }},
		{c.outputPath(".update"), func(ctx context.Context, c *Config, to string) error { return WriteUpdate(ctx, *c, r.RootFSPath, to) }},
		{c.outputPath(".img.xz"), compressImage},
		// Taken out of the root as installed boxes do it: what they could not unpack is not released.
		{BinaryPath(c.OutputDir, c.Board), func(_ context.Context, _ *Config, to string) error {
			_, err := selfupdate.ExtractExecutable(r.RootFSPath, to)
			return err
		}},
	} {
		if err := step.create(ctx, &c, step.path); err != nil {
			return r, err
		}
		if step.path == c.outputPath(".img") {
			if err := r.addBootPartitionArtifact(step.path); err != nil {
				return r, err
			}
		}
		if err := r.addArtifact(&begin, step.path); err != nil {
			return r, err
		}
	}
	return r, errors.Join(c.writeChecksums(r.Artifacts), c.writeImagerManifest(r.Artifacts))
}

// addArtifact notes one file, and how long it took since the last.
func (r *Result) addArtifact(begin *time.Time, path string) error {
	s, size, err := hashFile(path)
	if err != nil {
		return err
	}
	r.Artifacts = append(r.Artifacts, Artifact{Name: filepath.Base(path), Size: size, SHA256: s, BuildDuration: time.Since(*begin)})
	*begin = time.Now()
	return nil
}

// addBootPartitionArtifact notes the hash of the FAT in an image.
func (r *Result) addBootPartitionArtifact(image string) error {
	f, err := os.Open(image)
	if err != nil {
		return err
	}
	defer f.Close()
	x, h := layout.PartitionExtent(layout.BootPartition), sha256.New()
	if _, err := io.Copy(h, io.NewSectionReader(f, x.Start, x.Size)); err != nil {
		return err
	}
	r.Artifacts = append(r.Artifacts, Artifact{Name: strings.TrimSuffix(filepath.Base(image), ".img") + ".boot", Size: x.Size, SHA256: [32]byte(h.Sum(nil))})
	return nil
}

// WriteImage writes an image: partition table, FAT, the root in slot a and, with a key, a signature.
func WriteImage(ctx context.Context, c Config, root, to string) error {
	if err := c.validate(ctx); err != nil {
		return err
	}
	bootFiles, err := bootPartitionFiles(ctx, &c)
	if err != nil {
		return fmt.Errorf("assemble image: %w", err)
	}
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	defer f.Close()
	err = errors.Join(f.Truncate(layout.ImageSize),
		layout.WritePartitionTable(f, c.Board, layout.ImageSize),
		card.MakeFAT(f, layout.PartitionExtent(layout.BootPartition), bootFiles, c.releaseTime()))
	if err != nil {
		return fmt.Errorf("assemble image: %w", err)
	}
	in, err := os.Open(root)
	if err != nil {
		return err
	}
	defer in.Close()
	x := layout.PartitionExtent(layout.SlotA.RootPartition())
	n, err := io.Copy(io.NewOffsetWriter(f, x.Start), in)
	if err == nil && n > x.Size {
		err = fmt.Errorf("the root has %d bytes, a slot %d", n, x.Size)
	}
	if err == nil && c.SigningKey != nil {
		err = card.SignImage(f, layout.ImageSize, c.SigningKey)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("assemble image: %w", err)
	}
	return nil
}

// WriteUpdate writes an update file.
func WriteUpdate(ctx context.Context, c Config, root, to string) error {
	if err := c.validate(ctx); err != nil {
		return err
	}
	inSlot, err := slotBootFiles(ctx, &c)
	if err != nil {
		return fmt.Errorf("pack update: %w", err)
	}
	s, size, err := hashFile(root)
	if err != nil {
		return err
	}
	h := bundle.Header{Board: c.Board, Release: c.ReleaseName, Number: c.ReleaseNumber, Level: layout.FormatLevel, Cmdlines: kernelCmdlines(&c),
		Files: []bundle.File{{Name: bundle.RootFileName, Size: size, SHA256: s}}}
	for _, name := range slices.Sorted(maps.Keys(inSlot)) {
		b := inSlot[name]
		h.Files = append(h.Files, bundle.File{Name: bundle.BootFilePrefix + name, Size: int64(len(b)), SHA256: sha256.Sum256(b)})
	}
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	defer f.Close()
	err = bundle.Write(f, h, c.SigningKey, func(name string) (io.ReadCloser, error) {
		if name == bundle.RootFileName {
			return os.Open(root)
		}
		return io.NopCloser(strings.NewReader(string(inSlot[strings.TrimPrefix(name, bundle.BootFilePrefix)]))), nil
	})
	return errors.Join(err, f.Close())
}

// compressImage makes what people download. Blocks of one size make the same file on
// computers with any number of processors.
func compressImage(ctx context.Context, c *Config, to string) error {
	os.Remove(to)
	return runCommand(exec.CommandContext(ctx, "xz", "--keep", "--threads=2", "--block-size=64MiB", "-1", c.outputPath(".img")), c.Log)
}

// writeChecksums writes a file that sha256sum -c reads.
func (c *Config) writeChecksums(artifacts []Artifact) error {
	var b strings.Builder
	for _, l := range artifacts {
		if ext := filepath.Ext(l.Name); ext != ".root" && ext != ".boot" {
			fmt.Fprintf(&b, "%x  %s\n", l.SHA256, l.Name)
		}
	}
	return os.WriteFile(c.outputPath(".sha256"), []byte(b.String()), 0o644)
}

// writeImagerManifest writes the file that opens Raspberry Pi Imager, for the image at the address
// or, without one, beside it.
func (c *Config) writeImagerManifest(artifacts []Artifact) error {
	if c.Board != layout.ARM64 {
		return nil
	}
	at, err := c.artifactURL(c.outputPath(".img.xz"))
	if err != nil {
		return err
	}
	img := seed.ImageInfo{Version: c.ReleaseName, URL: at, Released: c.releaseTime()}
	for _, l := range artifacts {
		switch filepath.Ext(l.Name) {
		case ".img":
			img.Size, img.SHA256 = l.Size, l.SHA256
		case ".xz":
			img.DownloadSize, img.DownloadSHA256 = l.Size, l.SHA256
		}
	}
	b, err := seed.EncodeManifest(img)
	if err != nil {
		return err
	}
	return os.WriteFile(c.outputPath(seed.ManifestExt), b, 0o644)
}

// artifactURL is where people get a file that was made.
func (c *Config) artifactURL(path string) (string, error) {
	if c.DownloadURL != "" {
		return url.JoinPath(c.DownloadURL, filepath.Base(path))
	}
	here, err := filepath.Abs(path)
	return (&url.URL{Scheme: "file", Path: here}).String(), err
}

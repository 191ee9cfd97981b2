package sharelink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/redact"
	"redhen/raftnode/fsm/catalog"
)

// ErrPlace says that a photo or film is of a kind of which the place cannot be taken out.
var ErrPlace = errors.New("link: it may tell a place")

// Out is a file as it goes out.
type Out struct {
	*io.SectionReader
	io.Closer
	Info space.Info
	Kind filetype.Kind
	// Tag names these bytes, with the quotes of HTTP.
	Tag string
}

// Out opens a file, by a path that Path or List gave. The caller closes it.
func (v *Visit) Out(ctx context.Context, path string) (*Out, error) {
	file, err := v.files.Open(ctx, path)
	if err != nil {
		return nil, err
	}
	out, err := v.out(ctx, file)
	if err != nil {
		file.Close()
	}
	return out, err
}

func (v *Visit) out(ctx context.Context, file *space.File) (*Out, error) {
	info := file.Info()
	head, err := io.ReadAll(io.NewSectionReader(file, 0, min(info.Size, filetype.HeadSize)))
	if err != nil {
		return nil, err
	}
	tag := mac(v.seal.secret, "version", info.ETag()) // a version names the box that took it
	out := &Out{io.NewSectionReader(file, 0, info.Size), file, info, filetype.Of(info.Name, head), `"` + key(tag).text() + `"`}
	if v.Places {
		return out, nil
	}
	cover, err := v.links.veils.of(ctx, file)
	switch {
	case err == nil:
		out.SectionReader, out.Tag = cover.Over(file), `"v`+out.Tag[1:]
	case !errors.Is(err, redact.ErrUnknown):
		return nil, err
	case mayTell(info.Name, head):
		return nil, ErrPlace
	case !filetype.Recognized(head):
		if head, err = io.ReadAll(io.NewSectionReader(file, 0, min(info.Size, cameraHead))); err != nil || hasCameraData(head) {
			return nil, cmp.Or(err, ErrPlace)
		}
	}
	return out, nil
}

// mayTell reports whether a file is a photo, a film or the notes on one, by its name or by its bytes.
func mayTell(name string, head []byte) bool {
	named, _ := filetype.OfName(name)
	return photometa.Is(name) || seen(named) || seen(filetype.Of("", head)) || filetype.IsImageOrVideo(head) ||
		slices.Contains(strings.Fields(cameraEndings), strings.ToLower(path.Ext(name)))
}

// cameraEndings are those of raw formats that ExifTool reads, and of XMP sidecars. ".raw" is also
// used for other data, and is judged by its bytes.
const cameraEndings = `.3fr .ari .arq .arw .bay .cap .cr2 .cr3 .crm .crw .cs1 .dcr .dcs .drf .eip .erf .fff .gpr .iiq .k25 .kdc .lfp .lri .mdc
	.mef .mos .mrw .nef .nrw .orf .ori .pef .ptx .pxn .r3d .raf .rw2 .rwl .rwz .sr2 .srf .srw .x3f .xmp`

// cameraHead is how many bytes of a file of an unknown format are searched for a camera's data.
const cameraHead = 256 << 10

// hasCameraData reports whether bytes of an unknown format look like those of a camera. Nearly all
// raw formats are TIFF with a mark of their own, or have a TIFF, an Exif or a JPEG near their start.
func hasCameraData(head []byte) bool {
	if len(head) >= 8 && (string(head[:2]) == "II" && head[7] == 0 || string(head[:2]) == "MM" && head[4] == 0) {
		return true
	}
	return slices.ContainsFunc([]string{
		"II*\x00\x08\x00", "MM\x00*\x00\x00", "Exif\x00\x00", "\xff\xd8\xff\xdb\x00", "\xff\xd8\xff\xe0\x00", "<x:xmpmeta", "HEAPCCDR",
	}, func(mark string) bool { return bytes.Contains(head, []byte(mark)) })
}

func seen(k filetype.Kind) bool { return k.Class == filetype.Picture || k.Class == filetype.Film }

// maxVeils bounds those that are kept, in bytes. A film is asked for in many ranges.
const maxVeils = 16 << 20

// veils are those of the last files, by their versions.
type veils struct {
	reading chan struct{} // full while a file is read

	mu     sync.Mutex // guards what follows
	kept   map[version]*redact.Veil
	weight int
}

// version names bytes. One write may make many files: a folder that is copied.
type version struct {
	node  catalog.NodeID
	write catalog.WriteID
}

func newVeils() *veils { return &veils{reading: make(chan struct{}, 2)} }

func (c *veils) of(ctx context.Context, file *space.File) (*redact.Veil, error) {
	name := version{file.Info().Node, file.Info().Version}
	c.mu.Lock()
	v := c.kept[name]
	c.mu.Unlock()
	if v != nil {
		return v, nil
	}
	select {
	case c.reading <- struct{}{}:
		defer func() { <-c.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	v, err := redact.Of(file, file.Info().Size)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.weight += v.Weight(); c.kept == nil || c.weight > maxVeils {
		c.kept, c.weight = map[version]*redact.Veil{}, v.Weight()
	}
	c.kept[name] = v
	return v, nil
}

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

// ErrCannotRedactLocation says that a photo or film is of a kind of which the place cannot be taken out.
var ErrCannotRedactLocation = errors.New("link: it may tell a place")

// Download is a file as it goes out.
type Download struct {
	*io.SectionReader
	io.Closer
	Info space.Info
	Kind filetype.Type
	// ETag names these bytes, with the quotes of HTTP.
	ETag string
}

// OpenDownload opens a file, by a path that Path or List gave. The caller closes it.
func (v *Visit) OpenDownload(ctx context.Context, path string) (*Download, error) {
	file, err := v.files.Open(ctx, path)
	if err != nil {
		return nil, err
	}
	out, err := v.newDownload(ctx, file)
	if err != nil {
		file.Close()
	}
	return out, err
}

func (v *Visit) newDownload(ctx context.Context, file *space.File) (*Download, error) {
	info := file.Info()
	head, err := io.ReadAll(io.NewSectionReader(file, 0, min(info.Size, filetype.SniffLen)))
	if err != nil {
		return nil, err
	}
	tag := computeMAC(v.tokens.secret, "version", info.ETag()) // a version names the box that took it
	out := &Download{io.NewSectionReader(file, 0, info.Size), file, info, filetype.Detect(info.Name, head), `"` + linkKey(tag).encode() + `"`}
	if v.KeepGeotags {
		return out, nil
	}
	redaction, err := v.manager.redactions.getOrCompute(ctx, file)
	switch {
	case err == nil:
		out.SectionReader, out.ETag = redaction.NewReader(file), `"v`+out.ETag[1:]
	case !errors.Is(err, redact.ErrUnsupportedFormat):
		return nil, err
	case mayContainLocation(info.Name, head):
		return nil, ErrCannotRedactLocation
	case !filetype.IsKnownFormat(head):
		if head, err = io.ReadAll(io.NewSectionReader(file, 0, min(info.Size, cameraScanBytes))); err != nil || hasCameraData(head) {
			return nil, cmp.Or(err, ErrCannotRedactLocation)
		}
	}
	return out, nil
}

// mayContainLocation reports whether a file is a photo, a film or the notes on one, by its name or by its bytes.
func mayContainLocation(name string, head []byte) bool {
	named, _ := filetype.FromName(name)
	return photometa.IsPhotoOrVideo(name) || isImageOrVideoKind(named) || isImageOrVideoKind(filetype.Detect("", head)) || filetype.IsImageOrVideo(head) ||
		slices.Contains(strings.Fields(cameraFileExtensions), strings.ToLower(path.Ext(name)))
}

// cameraFileExtensions are those of raw formats that ExifTool reads, and of XMP sidecars. ".raw" is also
// used for other data, and is judged by its bytes.
const cameraFileExtensions = `.3fr .ari .arq .arw .bay .cap .cr2 .cr3 .crm .crw .cs1 .dcr .dcs .drf .eip .erf .fff .gpr .iiq .k25 .kdc .lfp .lri .mdc
	.mef .mos .mrw .nef .nrw .orf .ori .pef .ptx .pxn .r3d .raf .rw2 .rwl .rwz .sr2 .srf .srw .x3f .xmp`

// cameraScanBytes is how many bytes of a file of an unknown format are searched for a camera's data.
const cameraScanBytes = 256 << 10

// hasCameraData reports whether bytes of an unknown format look like those of a camera. Nearly all
// raw formats are TIFF with a mark of their own, or have a TIFF, an Exif or a JPEG near their start.
func hasCameraData(head []byte) bool {
	if len(head) >= 8 && (string(head[:2]) == "II" && head[7] == 0 || string(head[:2]) == "MM" && head[4] == 0) {
		return true
	}
	return slices.ContainsFunc([]string{
		"II*\x00\x08\x00", "MM\x00*\x00\x00", "Exif\x00\x00", "\xff\xd8\xff\xdb\x00", "\xff\xd8\xff\xe0\x00", "<x:xmpmeta", "HEAPCCDR",
	}, func(signature string) bool { return bytes.Contains(head, []byte(signature)) })
}

func isImageOrVideoKind(k filetype.Type) bool {
	return k.Category == filetype.Image || k.Category == filetype.Video
}

// maxRedactionCacheBytes bounds those that are kept, in bytes. A film is asked for in many ranges.
const maxRedactionCacheBytes = 16 << 20

// redactionCache are those of the last files, by their versions.
type redactionCache struct {
	parseSlots chan struct{} // full while a file is read

	mu        sync.Mutex // guards what follows
	byVersion map[fileVersion]*redact.Plan
	sizeBytes int
}

// fileVersion names bytes. One write may make many files: a folder that is copied.
type fileVersion struct {
	node    catalog.NodeID
	writeID catalog.WriteID
}

func newRedactionCache() *redactionCache { return &redactionCache{parseSlots: make(chan struct{}, 2)} }

func (c *redactionCache) getOrCompute(ctx context.Context, file *space.File) (*redact.Plan, error) {
	name := fileVersion{file.Info().NodeID, file.Info().Version}
	c.mu.Lock()
	v := c.byVersion[name]
	c.mu.Unlock()
	if v != nil {
		return v, nil
	}
	select {
	case c.parseSlots <- struct{}{}:
		defer func() { <-c.parseSlots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	v, err := redact.Analyze(file, file.Info().Size)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sizeBytes += v.MemorySize(); c.byVersion == nil || c.sizeBytes > maxRedactionCacheBytes {
		c.byVersion, c.sizeBytes = map[fileVersion]*redact.Plan{}, v.MemorySize()
	}
	c.byVersion[name] = v
	return v, nil
}

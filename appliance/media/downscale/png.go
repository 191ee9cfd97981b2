package downscale

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"io"
	"math"

	"redhen/appliance/media/photometa"
	"redhen/appliance/media/srgb"
)

const (
	pngSignature = "\x89PNG\r\n\x1a\n"
	maxChunks    = 1024 // how many chunks of a PNG file are searched for its colour space
)

// pngOrientation returns the Exif orientation of a PNG file, or zero if it has none.
func pngOrientation(file *io.SectionReader) int {
	return photometa.ReadMetadata("", file, file.Size()).Orientation
}

// pngColorSpace returns the colour space of a PNG file. The chunks take precedence in the order
// cICP, iCCP, sRGB, and cHRM with gAMA (PNG specification, third edition, section 4.3).
func pngColorSpace(file *io.SectionReader) (s srgb.ColorSpace) {
	const colorTypeOffset, hasColor, unit = 9, 2, 100_000
	chunks := readPNGColorChunks(file)
	if b := chunks["IHDR"]; len(b) > colorTypeOffset && b[colorTypeOffset]&hasColor == 0 {
		s.Model = srgb.Gray
	}
	if b := chunks["cICP"]; len(b) == 4 {
		s.Primaries, s.Transfer = int(b[0]), int(b[1])
		return s
	}
	if s.ICCProfile = inflateProfile(chunks["iCCP"]); s.ICCProfile != nil || chunks["sRGB"] != nil {
		return s
	}
	if b := chunks["gAMA"]; len(b) == 4 {
		// Many programs write a gamma of 2.2 for sRGB images.
		if gamma := unit / float64(binary.BigEndian.Uint32(b)); 0.1 < gamma && gamma < 10 && math.Abs(gamma-2.2) > 0.03 {
			s.Gamma = gamma
		}
	}
	if b := chunks["cHRM"]; len(b) == 32 {
		for i := range 8 {
			s.Chromaticities[i/2][i%2] = float32(binary.BigEndian.Uint32(b[4*i:])) / unit
		}
	}
	return s
}

// readPNGColorChunks returns the first chunk of each type that describes the colour space.
func readPNGColorChunks(file *io.SectionReader) map[string][]byte {
	chunks, offset := map[string][]byte{}, int64(len(pngSignature))
	for range maxChunks {
		head := readRange(file, offset, 8)
		if len(head) < 8 || string(head[4:]) == "IDAT" {
			break
		}
		length := int64(binary.BigEndian.Uint32(head))
		switch name := string(head[4:]); name {
		case "IHDR", "cICP", "iCCP", "sRGB", "gAMA", "cHRM":
			if chunks[name] == nil {
				chunks[name] = readRange(file, offset+8, min(length, srgb.MaxProfileBytes))
			}
		}
		offset += 12 + length
	}
	return chunks
}

// inflateProfile returns the ICC profile in an iCCP chunk, or nil if the chunk is malformed.
func inflateProfile(chunk []byte) []byte {
	_, compressed, _ := bytes.Cut(chunk, []byte{0, 0}) // the end of the name, and the compression method
	r, err := zlib.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil
	}
	profile, err := io.ReadAll(io.LimitReader(r, srgb.MaxProfileBytes))
	if err != nil {
		return nil
	}
	return profile
}

package photometa

import (
	"bytes"
	"regexp"
	"slices"
	"time"

	"redhen/appliance/media/isobmff"
	"redhen/appliance/media/tiff"
)

// This file reads what camera makers add to MP4 and QuickTime files. The boxes are listed at
// https://exiftool.org/TagNames/QuickTime.html and on the pages of each maker there.

const (
	canonUUID = "\x85\xc0\xb6\x87\x82\x0f\x11\xe0\x81\x11\xf4\xce\x46\x2b\x6a\x48"
	sonyUUID  = "USMT\x21\xd2\x4f\xce\xbb\x88\x69\x5c\xfa\xc9\xc7\x40"
	// maxMakerDataBytes is how much of a maker's box is searched. Panasonic's Exif data starts after
	// 16 KiB.
	maxMakerDataBytes = 32 << 10
)

// localClockMakers matches the makers whose cameras write local time into the movie header, although
// the standard asks for UTC. Their models that do write UTC also record the local time or the zone,
// which takes precedence. Sony and the phone makers follow the standard.
var localClockMakers = regexp.MustCompile(`(?i)\b(canon|nikon|fujifilm|panasonic|olympus|om digital|pentax|ricoh|leica|casio|kodak|minolta|sanyo|jvc|gopro|dji|ambarella|novatek|digital camera)`)

// noteWriter examines a text that may name the device that wrote the file.
func (v *videoParser) noteWriter(text string) {
	v.hasLocalClock = v.hasLocalClock || localClockMakers.MatchString(text)
}

// noteBrands recognises Canon, Nikon, Panasonic and Casio by the brands in an ftyp box.
func (v *videoParser) noteBrands(ftyp []byte) {
	for brand := range slices.Chunk(ftyp, 4) {
		switch string(brand) {
		case "CAEP", "crx ", "niko", "pana", "caqv":
			v.hasLocalClock = true
		}
	}
}

// parseMakerBox reads a child of a udta box if it belongs to a known camera maker.
func (v *videoParser) parseMakerBox(name string, body fileSection) {
	switch name {
	case "CNTH", "NCDT", "PANA", "LEIC", "MVTG", "QVMI", "TAGS", "PENT", "RMKN":
		v.findExifTime(body)
	case "CNMN":
		v.addTag("model", body.readText())
	case "FIRM", "GPMF":
		v.parseGoPro(body.readPrefix(maxMakerDataBytes))
	case "CNCV", "FFMV", "DcMD", "GoPr", "AMBA":
	default:
		return
	}
	v.hasLocalClock = true
}

var exifTimePattern = regexp.MustCompile(`(19|20)\d\d:\d\d:\d\d \d\d:\d\d:\d\d`)

// findExifTime reads a maker's data. The layout differs between models, but the data contains either
// a JPEG thumbnail with Exif data, or at least the local time in the notation of Exif.
func (v *videoParser) findExifTime(body fileSection) {
	data := body.readPrefix(maxMakerDataBytes)
	if at := bytes.Index(data, []byte("Exif\x00\x00")); at >= 0 {
		var exif Metadata
		exif.parseExif(body.sliceFrom(int64(at)))
		v.addEmbedded(timeFromCamera, exif)
	}
	v.addTime(timeFromCamera, string(exifTimePattern.Find(data)))
}

var (
	// goProUTCFirmware matches the firmware of the HERO12 and later models, which write UTC
	// (https://github.com/gopro/OpenGoPro/issues/585).
	goProUTCFirmware = regexp.MustCompile(`^H(2[3-9]|[3-9]\d)\.`)
	goProModel       = regexp.MustCompile(`(?s)MINFc...([ -~]{1,30})`)
)

// parseGoPro reads the firmware version, or the camera's settings in the GoPro Metadata Format. Each
// setting has a key, a type, a size and a count before its value.
func (v *videoParser) parseGoPro(data []byte) {
	v.headerIsUTC = v.headerIsUTC || goProUTCFirmware.Match(data)
	if model := goProModel.FindSubmatch(data); model != nil {
		v.addTag("make", "GoPro")
		v.addTag("model", cleanText(model[1]))
	}
	if _, minutes, _ := bytes.Cut(data, []byte("TZONs\x02\x00\x01")); len(minutes) >= 2 {
		v.headerOffset = offsetFromMinutes(minutes)
	}
}

// parseSonyZone reads the time zone from the MTDT box of a Sony camera.
func (v *videoParser) parseSonyZone(f *isobmff.Fields) {
	const entryHeaderSize, zoneTag = 10, 0x0b
	for count := f.Int(2); count > 0 && !f.Truncated; count-- {
		size, tag := f.Int(2), f.Int(4)
		f.Bytes(4) // language and encoding
		if value := f.Bytes(size - entryHeaderSize); tag == zoneTag && len(value) == 2 {
			v.headerOffset = offsetFromMinutes(value)
		}
	}
}

// offsetFromMinutes decodes a signed number of minutes in two bytes.
func offsetFromMinutes(b []byte) UTCOffset {
	return NewUTCOffset(time.Duration(int16(bigEndian.Uint16(b))) * time.Minute)
}

var sonyAttribute = regexp.MustCompile(`<CreationDate\s+value="([^"]{1,64})"|<Device\s+manufacturer="([^"]{1,64})"\s+modelName="([^"]{1,64})"`)

// parseSonyXML reads the NonRealTimeMeta document of an XAVC video.
func (v *videoParser) parseSonyXML(document []byte) {
	for _, match := range sonyAttribute.FindAllSubmatch(document, 2) {
		v.addTime(timeFromCamera, string(match[1]))
		v.addTag("make", cleanText(match[2]))
		v.addTag("model", cleanText(match[3]))
	}
}

// parseCanonBoxes reads the Exif data of a CR3 photo or of a recent Canon video. Each image file
// directory has its own box (https://github.com/lclevy/canon_cr3).
func (v *videoParser) parseCanonBoxes(boxes fileSection) {
	var exif Metadata
	exif.parseExif(boxes.findBox("CMT1"))
	exif.parseExif(boxes.findBox("CMT2"))
	exif.Location = firstIFD(boxes.findBox("CMT4")).gpsLocation()
	v.addEmbedded(timeFromCamera, exif)
	v.parseMakerBox("CNTH", boxes.findBox("CNTH"))
	if boxes.findBox("CNCV").hasPrefix("CanonCR3") {
		main := firstIFD(boxes.findBox("CMT1"))
		v.setSize(float64(main.intTag(tiff.TagWidth)), float64(main.intTag(tiff.TagHeight)))
		v.Orientation = exif.Orientation
		v.applyOrientation()
	}
}

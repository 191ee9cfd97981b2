package photometa

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"strings"

	"redhen/appliance/media/phototest"
)

// This file builds the parts of still images. Strings stand for bytes.

func big16(n int) string     { return string(bigEndian.AppendUint16(nil, uint16(n))) }
func big32(n int) string     { return string(bigEndian.AppendUint32(nil, uint32(n))) }
func little16(n int) string  { return string(littleEndian.AppendUint16(nil, uint16(n))) }
func little32(n int) string  { return string(littleEndian.AppendUint32(nil, uint32(n))) }
func zeroBytes(n int) string { return strings.Repeat("\x00", n) }

// testTag is a TIFF tag. The value is a string of more than four bytes, a list of whole numbers that
// are written as fractions, or the tags of a nested IFD.
type testTag struct {
	id    int
	value any
}

func buildTIFF(tags ...testTag) string { return "II*\x00" + little32(8) + buildIFDAt(8, tags) }

func buildIFDAt(offset int, tags []testTag) string {
	entries, values := little16(len(tags)), ""
	for _, tag := range tags {
		at, valueType, count := offset+6+12*len(tags)+len(values), 4, 1
		switch v := tag.value.(type) {
		case string:
			valueType, count, values = 2, len(v), values+v
		case []int:
			valueType, count = 5, len(v)
			for _, n := range v {
				values += little32(n) + little32(1)
			}
		case []testTag:
			values += buildIFDAt(at, v)
		}
		entries += little16(tag.id) + little16(valueType) + little32(count) + little32(at)
	}
	return entries + zeroBytes(4) + values
}

func exifTags(tags ...testTag) testTag { return testTag{0x8769, tags} }

// buildXMP uses the unusual prefix "ps", because only the namespace may count.
func buildXMP(attributes, elements string) string {
	return `<?xpacket begin="" id=""?><x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" xmlns:xmp="http://ns.adobe.com/xap/1.0/" xmlns:ps="http://ns.adobe.com/photoshop/1.0/"
xmlns:Camera="http://ns.google.com/photos/1.0/camera/" xmlns:Item="http://ns.google.com/photos/1.0/container/item/" ` +
		attributes + ">" + elements + "</rdf:Description></rdf:RDF></x:xmpmeta>"
}

func jpegSegment(marker, body string) string { return "\xff" + marker + big16(len(body)+2) + body }
func jpegExif(tags ...testTag) string        { return jpegSegment("\xe1", "Exif\x00\x00"+buildTIFF(tags...)) }
func jpegXMP(packet string) string {
	return jpegSegment("\xe1", "http://ns.adobe.com/xap/1.0/\x00"+packet)
}

func jpegWith(segments string) string {
	return "\xff\xd8" + segments + jpegSegment("\xc0", "\x08\x00\x02\x00\x03\x00") + "\xff\xda" + zeroBytes(8) + "\xff\xd9"
}

func imageResource(id int, data string) string {
	return "8BIM" + big16(id) + "\x02ab\x00" + big32(len(data)) + data + zeroBytes(len(data)%2)
}

func pngChunk(name, body string) string { return big32(len(body)) + name + body + zeroBytes(4) }

// pngWith returns a PNG file in which the given chunks follow the image data.
func pngWith(chunks string) string {
	return "\x89PNG\r\n\x1a\n" + pngChunk("IHDR", big32(3)+big32(2)+zeroBytes(5)) + pngChunk("IDAT", "x") + chunks + pngChunk("IEND", "")
}

func zlibCompressed(text string) string {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

func pngRawProfile(name, data string) string {
	return pngChunk("zTXt", "Raw profile type "+name+"\x00\x00"+zlibCompressed(fmt.Sprintf("\n%s\n%8d\n%x\n%x\n", name, len(data), data[:9], data[9:])))
}

func imageBox(name, body string) string { return string(phototest.ISOBox(name, []byte(body))) }

// heicWith returns a HEIC file whose item 2 is an XMP packet in the idat box.
func heicWith(packet string) string {
	return imageBox("ftyp", "heic"+zeroBytes(4)) + imageBox("meta", zeroBytes(4)+imageBox("pitm", zeroBytes(4)+big16(1))+
		imageBox("iinf", zeroBytes(4)+big16(1)+imageBox("infe", "\x02\x00\x00\x00\x00\x02\x00\x00mime\x00application/rdf+xml\x00"))+
		imageBox("iprp", imageBox("ipco", imageBox("ispe", zeroBytes(4)+big32(3)+big32(2)))+imageBox("ipma", zeroBytes(4)+big32(1)+"\x00\x01\x01\x01"))+
		imageBox("iloc", "\x01\x00\x00\x00\x44\x00"+big16(1)+big16(2)+big16(1)+big16(0)+big16(1)+big32(0)+big32(len(packet)))+imageBox("idat", packet))
}

func ciffHeap(tag int, data string) string {
	return data + little16(1) + little16(tag) + little32(len(data)) + little32(0) + little32(len(data))
}

func x3fWith(section string) string {
	return "FOVb" + section + "SECd" + zeroBytes(4) + little32(1) + little32(4) + little32(len(section)) + "IMA2" + little32(4+len(section))
}

func asUTF16(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func samsungTrailer(video string) string {
	const blockType = "\x00\x00\x30\x0a"
	block := blockType + little32(16) + "MotionPhoto_Data" + video
	return block + "SEFH" + little32(106) + little32(1) + blockType + little32(len(block)) + little32(len(block)) + little32(24) + "SEFT"
}

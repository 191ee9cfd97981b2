package photometa

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"math"
	"strconv"
	"strings"
)

// Limits on the parsing of one XMP packet. The start of a longer packet is still used.
const (
	maxXMPBytes = 1 << 20
	maxXMPDepth = 64
)

const rdfNamespace = "http://www.w3.org/1999/02/22-rdf-syntax-ns#"

// xmpPrefixes maps the namespaces that are read to their usual prefixes. A file may use others.
var xmpPrefixes = map[string]string{
	"http://ns.adobe.com/exif/1.0/":                   "exif",
	"http://ns.adobe.com/tiff/1.0/":                   "tiff",
	"http://ns.adobe.com/xap/1.0/":                    "xmp",
	"http://ns.adobe.com/photoshop/1.0/":              "photoshop",
	"http://ns.google.com/photos/1.0/camera/":         "GCamera",
	"http://ns.google.com/photos/1.0/container/item/": "Item",
}

// xmpPacket holds the properties of an XMP packet (ISO 16684-1).
type xmpPacket struct {
	// values holds the top-level properties, by names such as "xmp:CreateDate". Nested properties are
	// left out, because they describe other files, such as the parts of a collage.
	values map[string]string
	// itemLengths holds the sizes of the files that Google's container format appends to a photo.
	itemLengths []int64
}

// ReadXMPSidecar returns the date, the location and the camera in an XMP sidecar, the ".xmp" file
// that photo programs write next to a photo. Only a date that is explicitly that of the capture gets
// the rank of a sidecar. The sidecar's modification date is ignored.
func ReadXMPSidecar(r io.ReaderAt, size int64) Metadata {
	var m Metadata
	x := readXMP(newFileSection(r, size))
	m.fillFromXMP(x)
	dates := x.dates()
	d := dates.original
	switch d.Source {
	case NoDate:
		d = dates.created
	case DateFromCapture:
		d.Source = DateFromSidecar
	default:
		d.Source = DateFromSidecarDay
	}
	m.setDate(d)
	return m
}

// parseXMP adds the information in an XMP packet to m. It keeps a date that is at least as good.
func (m *Metadata) parseXMP(p fileSection) {
	x := readXMP(p)
	m.fillFromXMP(x)
	m.setDate(BestDate(m.Duration, m.Date(), bestEmbeddedDate(x.dates())))
}

// fillFromXMP sets the location and the camera, unless m already has them.
func (m *Metadata) fillFromXMP(x xmpPacket) {
	m.Location = cmp.Or(m.Location, newLocation(x.coordinate("exif:GPSLatitude"), x.coordinate("exif:GPSLongitude")))
	m.Camera = cmp.Or(m.Camera, cameraName(x.values["tiff:Make"], x.values["tiff:Model"]))
}

// readXMP parses an XMP packet. If the XML is invalid, it returns the properties before the error.
func readXMP(p fileSection) xmpPacket {
	// Removing zero bytes drops padding, and turns the ASCII characters of UTF-16 into UTF-8.
	text := bytes.ToValidUTF8(bytes.ReplaceAll(p.readPrefix(maxXMPBytes), []byte{0}, nil), nil)
	decoder := xml.NewDecoder(bytes.NewReader(bytes.Map(func(r rune) rune { return max(r, ' ') }, text)))
	decoder.Strict = false
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	x := xmpPacket{values: map[string]string{}}
	var open []xml.Name
	for len(open) < maxXMPDepth {
		token, err := decoder.Token()
		if err != nil {
			break
		}
		switch t := token.(type) {
		case xml.StartElement:
			open = append(open, t.Name)
			for _, attribute := range t.Attr {
				x.addProperty(open, attribute.Name, []byte(attribute.Value))
			}
		case xml.EndElement:
			open = open[:len(open)-1] // the decoder guarantees that elements are balanced
		case xml.CharData:
			if last := len(open) - 1; last >= 0 {
				x.addProperty(open[:last], open[last], t)
			}
		}
	}
	return x
}

// addProperty records an attribute, or the text of an element, that occurs inside parents.
func (x *xmpPacket) addProperty(parents []xml.Name, name xml.Name, value []byte) {
	prefix, ok := xmpPrefixes[name.Space]
	if !ok {
		return
	}
	value = bytes.TrimSpace(value)
	key, text := prefix+":"+name.Local, cleanText(value[:min(len(value), maxTextTagBytes)])
	if key == "Item:Length" {
		if n, err := strconv.ParseUint(text, 10, 32); err == nil {
			x.itemLengths = append(x.itemLengths, int64(n))
		}
	} else if n := len(parents); n >= 2 && parents[n-2] == (xml.Name{Space: rdfNamespace, Local: "RDF"}) {
		x.values[key] = cmp.Or(x.values[key], text)
	}
}

func (x xmpPacket) dates() embeddedDates {
	either := func(a, b string) Date { return firstDate(parseDate(x.values[a]), parseDate(x.values[b])) }
	return embeddedDates{
		original: either("exif:DateTimeOriginal", "photoshop:DateCreated"),
		created:  either("exif:DateTimeDigitized", "xmp:CreateDate"),
		modified: either("xmp:ModifyDate", "tiff:DateTime"),
	}
}

// coordinate returns a GPS coordinate in degrees, or NaN if it is missing. The standard forms are
// "48,51.5N" and "48,51,30N". Apple Photos writes "48.858", with the hemisphere in a second property.
func (x xmpPacket) coordinate(key string) (degrees float64) {
	text, unit := x.values[key], 1.0
	for part := range strings.SplitSeq(strings.TrimRight(text, "NSEW"), ",") {
		n, err := strconv.ParseFloat(strings.TrimSpace(part), 64)
		if err != nil {
			return math.NaN()
		}
		degrees, unit = degrees+math.Abs(n)/unit, 60*unit
	}
	if strings.ContainsAny(text+x.values[key+"Ref"], "-SW") {
		return -degrees
	}
	return degrees
}

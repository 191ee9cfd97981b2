package photometa

import (
	"bytes"
	"math"
)

// parseFLV reads the onMetaData object at the start of a Flash video (Adobe Flash Video File Format
// Specification 10.1, E.5).
func (v *videoParser) parseFLV(file fileSection) {
	const numberType, stringType = 0, 2
	data := file.readPrefix(4096)
	property := func(name string, valueType byte) []byte {
		_, value, _ := bytes.Cut(data, append(append([]byte{0, byte(len(name))}, name...), valueType))
		return value
	}
	number := func(name string) float64 {
		if b := property(name, numberType); len(b) >= 8 {
			return math.Float64frombits(bigEndian.Uint64(b))
		}
		return 0
	}
	v.setDuration(number("duration"))
	v.setSize(number("width"), number("height"))
	if b := property("creationdate", stringType); len(b) > 2 {
		v.addTime(timeFromTag, cleanText(b[2:min(len(b), 2+int(bigEndian.Uint16(b)))]))
	}
}

package photometa

import "time"

// The GUIDs of the objects in a WMV file, as they are stored (Advanced Systems Format
// Specification, section 10).
const (
	asfHeader           = "\x30\x26\xb2\x75\x8e\x66\xcf\x11\xa6\xd9\x00\xaa\x00\x62\xce\x6c"
	asfFileProperties   = "\xa1\xdc\xab\x8c\x47\xa9\xcf\x11\x8e\xe4\x00\xc0\x0c\x20\x53\x65"
	asfStreamProperties = "\x91\x07\xdc\xb7\xb7\xa9\xcf\x11\x8e\xe6\x00\xc0\x0c\x20\x53\x65"
	asfVideoMedia       = "\xc0\xef\x19\xbc\x4d\x5b\xcf\x11\xa8\xfd\x00\x80\x5f\x5c\x44\x2b"
)

// parseASF reads the header object of a WMV file.
func (v *videoParser) parseASF(file fileSection) {
	const fileHeaderSize, objectHeaderSize = 30, 24
	head := file.readBytes(0, fileHeaderSize)
	if head == nil {
		return
	}
	objects := file.subsection(0, int64(littleEndian.Uint64(head[16:]))).sliceFrom(fileHeaderSize)
	for {
		if head = objects.readBytes(0, objectHeaderSize); head == nil {
			return
		}
		size := max(int64(littleEndian.Uint64(head[16:])), objectHeaderSize)
		switch body := objects.subsection(objectHeaderSize, size-objectHeaderSize); string(head[:16]) {
		case asfFileProperties:
			v.parseASFFileProperties(body.readBytes(0, 68))
		case asfStreamProperties:
			if b := body.readBytes(0, 62); b != nil && string(b[:16]) == asfVideoMedia {
				v.setSize(float64(littleEndian.Uint32(b[54:])), float64(littleEndian.Uint32(b[58:])))
			}
		}
		objects = objects.sliceFrom(size)
	}
}

func (v *videoParser) parseASFFileProperties(b []byte) {
	const ticksPerSecond, secondsFrom1601To1970, broadcastFlag = 1e7, 11644473600, 1
	if b == nil || b[64]&broadcastFlag != 0 { // the date and the duration of a broadcast are invalid
		return
	}
	created, length, prerollMillis := littleEndian.Uint64(b[24:]), littleEndian.Uint64(b[40:]), littleEndian.Uint64(b[56:])
	v.setHeaderTime(time.Unix(int64(created/ticksPerSecond)-secondsFrom1601To1970, 0))
	v.setDuration(float64(length)/ticksPerSecond - float64(prerollMillis)/1000)
}

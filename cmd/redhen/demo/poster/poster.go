// Package poster generates pictures in the style of travel posters from a random seed, and encodes
// them as a camera would. The demo and the tests use them as sample photos.
package poster

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"slices"
	"time"
)

// Scene is the subject of a picture.
type Scene int

// The available scenes.
const (
	SceneHills Scene = iota
	SceneSea
	SceneLighthouse
	SceneSnow
	SceneLake
	SceneForest
	SceneBirches
	SceneFields
	ScenePoppies
	SceneBalloons
	SceneDunes
	SceneCity
	SceneHen
)

// Picture describes what to paint. Equal values produce identical bytes on the same kind of
// machine.
type Picture struct {
	Scene         Scene
	Lighting      Lighting
	Seed          uint64
	Width, Height int       // in pixels, at least 1
	TakenAt       time.Time // wall-clock time; zero if the picture has no date
}

// Paint renders the picture.
func (p Picture) Paint() *image.RGBA {
	c := newCanvas(p)
	[...]func(){
		SceneHills: c.drawHillsScene, SceneSea: c.drawSeaScene, SceneLighthouse: c.drawLighthouseScene, SceneSnow: c.drawSnowScene, SceneLake: c.drawLakeScene, SceneForest: c.drawForestScene, SceneBirches: c.drawBirchesScene,
		SceneFields: c.drawFieldsScene, ScenePoppies: c.drawPoppiesScene, SceneBalloons: c.drawBalloonsScene, SceneDunes: c.drawDunesScene, SceneCity: c.drawCityScene, SceneHen: c.drawHenScene,
	}[p.Scene]()
	c.addGrain()
	return c.img
}

// JPEG returns the picture as a JPEG file, with its date in the Exif metadata.
func (p Picture) JPEG() []byte {
	var b bytes.Buffer
	if err := jpeg.Encode(&b, p.Paint(), &jpeg.Options{Quality: 86}); err != nil {
		panic("poster: " + err.Error()) // fails only if a side exceeds 65,535 pixels
	}
	if p.TakenAt.IsZero() {
		return b.Bytes()
	}
	return slices.Insert(b.Bytes(), 2, exifSegment(p.TakenAt)...)
}

// exifSegment returns a JPEG APP1 segment that holds a single date. The first image file directory
// (IFD) points to a second one, which contains DateTimeOriginal (CIPA DC-008, 4.6).
func exifSegment(taken time.Time) []byte {
	const headerSize, ifdSize = 8, 18
	be := binary.BigEndian
	appendIFD := func(b []byte, tag, kind uint16, count, value uint32) []byte {
		b = be.AppendUint16(be.AppendUint16(be.AppendUint16(b, 1), tag), kind)
		return be.AppendUint32(be.AppendUint32(be.AppendUint32(b, count), value), 0)
	}
	date := taken.Format("2006:01:02 15:04:05") + "\x00"
	b := []byte("Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08")
	b = appendIFD(b, 0x8769, 4, 1, headerSize+ifdSize)
	b = appendIFD(b, 0x9003, 2, uint32(len(date)), headerSize+2*ifdSize)
	b = append(b, date...)
	return append(be.AppendUint16([]byte{0xff, 0xe1}, uint16(len(b)+2)), b...)
}

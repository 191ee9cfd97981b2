package importer

import (
	"testing"
	"time"

	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/feature/imports/importer/sidecar"
	"redhen/appliance/media/photometa"
)

// Google Photos stores a corrected date only in the sidecar (github.com/pulsejet/memories, issue
// 430). Without a correction, photoTakenTime is the file's time minus the offset of a zone
// (github.com/Xentraxx/GooglePhotosTakeoutHelper_Neo, issue 122).
func TestChooseDate_TellsCorrectionsFromTimeZones(t *testing.T) {
	const hour, day = time.Hour, 24 * time.Hour
	noon := photometa.Date{Unix: julyDay(15).Unix(), Source: photometa.DateFromCapture}
	inTokyo, video := noon, noon
	inTokyo.UTCOffset, video.IsUTC = photometa.NewUTCOffset(9*hour), true
	for name, c := range map[string]struct {
		own           photometa.Date
		name          string
		house, export time.Duration // the house's offset, and the export's time relative to noon UTC
		want          string
	}{
		"at home":              {noon, "", 2 * hour, -2 * hour, "15 12:00"},
		"clock error":          {noon, "", 2 * hour, -2*hour + 3*time.Minute, "15 12:00"},
		"in Hawaii":            {noon, "", 12 * hour, 10 * hour, "15 12:00"},
		"in Nepal":             {noon, "", -8 * hour, -5*hour - 45*time.Minute, "15 12:00"},
		"recorded offset":      {inTokyo, "", 2 * hour, -9 * hour, "15 12:00"},
		"offset ignored":       {inTokyo, "", 2 * hour, -2 * hour, "15 12:00"},
		"day later":            {noon, "", 2 * hour, day - 2*hour, "16 12:00"},
		"day earlier":          {noon, "", -5 * hour, -day + 5*hour, "14 12:00"},
		"day later in NZ":      {noon, "", 13 * hour, day - 13*hour, "16 12:00"},
		"day later in Tokyo":   {inTokyo, "", 2 * hour, day - 9*hour, "16 12:00"},
		"hour later in Tokyo":  {inTokyo, "", 2 * hour, -8 * hour, "15 13:00"},
		"another time of day":  {noon, "", 2 * hour, 80 * time.Minute, "15 15:20"},
		"video, day later":     {video, "", 2 * hour, day, "16 14:00"},
		"file name, day later": {photometa.Date{}, "IMG_20140715_120000.jpg", 2 * hour, day - 2*hour, "16 12:00"},
	} {
		it := &mediaItem{date: c.own, destName: c.name, metadata: sidecar.Metadata{TakenAt: julyDay(15).Add(c.export)}}
		it.chooseDate(time.FixedZone("", int(c.house.Seconds())))
		if got := it.takenAt.Format("2 15:04"); got != c.want || it.isDateExternal != (got != "15 12:00") {
			t.Errorf("%s: got %s (stored: %v), want %s", name, got, it.isDateExternal, c.want)
		}
	}
}

func TestImport_KeepsCorrectedDateOfDuplicates(t *testing.T) {
	h := newTestEnv(t)
	h.runImport(h.configWithFiles(map[string][]byte{
		"x/a.jpg": fakePhoto(1, julyDay(1)), "y/a.jpg": fakePhoto(1, julyDay(1)), "x/a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(2)),
		"x/b.jpg": fakePhoto(2, julyDay(1)), "y/b.jpg": fakePhoto(2, julyDay(1)), "y/b.jpg.json": importertest.TakeoutSidecar("b.jpg", julyDay(2)),
	}))
	h.assertProp(photometa.TakenAtProp, map[string]string{"a.jpg": "2014-07-02T12:00:00", "b.jpg": "2014-07-02T12:00:00"})
}

func TestImport_IgnoresAmbiguousICloudRows(t *testing.T) {
	h := newTestEnv(t)
	h.runImport(h.configWithFiles(map[string][]byte{"IMG_1.JPG": fakePhoto(1, julyDay(1)), "Photo Details.csv": []byte("imgName,deleted,originalCreationDate\n" +
		"IMG_1.JPG,no,\"Tuesday July 1,2014 12:00 PM GMT\"\nIMG_1.JPG,yes,\"Saturday June 4,2022 12:11 PM GMT\"\n")}))
	h.assertPaths(julyFolder + "IMG_1.JPG")
}

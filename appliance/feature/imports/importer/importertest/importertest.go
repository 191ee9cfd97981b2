// Package importertest generates photos and photo exports for tests.
package importertest

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ZipModTime returns the modification time of all files in an archive created by [Zip].
func ZipModTime() time.Time { return time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC) }

// FakeJPEG returns a JPEG file that contains no real image. Its bytes are determined by the seed.
// Its Exif data has the date taken, unless taken is zero.
func FakeJPEG(seed, size int, taken time.Time) []byte {
	b := []byte("\xff\xd8")
	if !taken.IsZero() {
		exif := "Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08" +
			"\x00\x01\x87\x69\x00\x04\x00\x00\x00\x01\x00\x00\x00\x1a\x00\x00\x00\x00" +
			"\x00\x01\x90\x03\x00\x02\x00\x00\x00\x14\x00\x00\x00\x2c\x00\x00\x00\x00" + taken.Format("2006:01:02 15:04:05\x00")
		b = append(binary.BigEndian.AppendUint16(append(b, 0xff, 0xe1), uint16(len(exif)+2)), exif...)
	}
	noise := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(noise)
	return append(append(b, "\xff\xda\x00\x02"...), noise...)
}

// TakeoutSidecar returns the JSON sidecar file that Google Takeout writes for a photo. The
// arguments in more are additional pairs of field name and value.
func TakeoutSidecar(title string, taken time.Time, more ...any) []byte {
	stamp := func(t time.Time) any { return map[string]string{"timestamp": strconv.FormatInt(t.Unix(), 10)} }
	all := map[string]any{"title": title, "photoTakenTime": stamp(taken), "creationTime": stamp(ZipModTime())}
	for i := 0; i < len(more); i += 2 {
		all[fmt.Sprint(more[i])] = more[i+1]
	}
	b, _ := json.Marshal(all) // encoding plain values never fails
	return b
}

// Zip returns a zip archive of the files, compressed with deflate and sorted by name.
func Zip(files map[string][]byte) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, _ := z.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: ZipModTime()}) // writing to memory never fails
		w.Write(files[name])
	}
	z.Close()
	return b.Bytes()
}

// TakeoutPhoto is one photo of a generated Google Takeout export, with the metadata that appears
// only in its JSON sidecar file.
type TakeoutPhoto struct {
	Bytes       []byte
	TakenAt     time.Time
	IsFavourite bool
	IsInAlbum   bool // the photo is also in the album "Summer"
}

// GenerateTakeoutExport generates a Google Takeout export of n photos of roughly the given size, with unusual
// names. The export consists of three zip files that are named as Google names them. No sidecar is
// in the same zip file as its photo.
func GenerateTakeoutExport(n, size int) (zips map[string][]byte, shots []TakeoutPhoto) {
	parts := [3]map[string][]byte{{}, {}, {"Takeout/Google Photos/Summer/metadata.json": []byte(`{"title":"Summer","access":"protected"}`)}}
	nameCounts := map[string]int{}
	for i := range n {
		s := TakeoutPhoto{TakenAt: time.Date(2009+i%7, time.Month(1+i%2), 10, 12, i%60, i/60, 0, time.UTC), IsFavourite: i%9 == 0, IsInAlbum: i%10 == 0}
		s.Bytes = FakeJPEG(i, size+i%50, time.Time{})
		folders := []string{fmt.Sprint("Photos from ", s.TakenAt.Year())}
		if s.IsInAlbum {
			folders = append(folders, "Summer")
		}
		for _, folder := range folders {
			folder, title := "Takeout/Google Photos/"+folder+"/", unusualName(i)
			photo, _ := takeoutFileNames(title, i%2 == 0, 0)
			nameCounts[folder+photo]++
			photo, sidecarName := takeoutFileNames(title, i%2 == 0, nameCounts[folder+photo]-1)
			parts[i%3][folder+photo], parts[(i+1)%3][folder+sidecarName] = s.Bytes, TakeoutSidecar(title, s.TakenAt, "favorited", s.IsFavourite)
		}
		shots = append(shots, s)
	}
	zips = map[string][]byte{}
	for i, files := range parts {
		zips[fmt.Sprintf("takeout-20260304T120000Z-%03d.zip", i+1)] = Zip(files)
	}
	return zips, shots
}

func unusualName(i int) string {
	odd := []string{
		"image", "IMG_%d", "Grüße & Küsse %d", "鶏小屋 🥚 %d", "what? 100%% 'sure' %d", " two  spaces %d ", "été %d", "<b>%d", "dots.in.it.%d",
		"%d a name that is just long enough", "%d a name that is far too long for a file of a Takeout", "a name that is the same for as long as it is not cut %d", "copy (%d)",
	}
	name, _, _ := strings.Cut(fmt.Sprintf(odd[i%len(odd)], i), "%!")
	return name + ".jpg"
}

// takeoutFileNames returns the file names that Google Takeout gives to a photo and its JSON sidecar
// file. If supplemental is true, the sidecar's name uses the ".supplemental-metadata" form. The
// argument before is the number of earlier photos with the same name.
func takeoutFileNames(title string, supplemental bool, before int) (photo, sidecarName string) {
	cut := func(s string, n int) string { return string([]rune(s)[:min(n, len([]rune(s)))]) }
	title = strings.NewReplacer("&", "_", "?", "_", "'", "_", "<", "_", ">", "_").Replace(title)
	number := ""
	if before > 0 {
		number = fmt.Sprintf("(%d)", before)
	}
	if sidecarName = title; supplemental {
		sidecarName += ".supplemental-metadata"
	}
	return cut(strings.TrimSuffix(title, ".jpg"), 47) + number + ".jpg", cut(sidecarName, 46) + number + ".json"
}

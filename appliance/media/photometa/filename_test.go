package photometa_test

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/media/photometa"
)

func TestNameDate_ParsesCommonNames(t *testing.T) {
	const moment, noon = "2024-07-13 15:30:12", "2024-07-13 12:00:00"
	for want, names := range map[string][]string{
		moment: {
			"IMG_20240713_153012.jpg", "VID_20240713_153012.mp4", "PXL_20240713_153012345.jpg", "PXL_20240713_153012345.MP.jpg",
			"MVIMG_20240713_153012.jpg", "PANO_20240713_153012.jpg", "20240713_153012.jpg", "20240713_153012(0).jpg", "20240713_153012_HDR.jpg",
			"IMG20240713153012.jpg", "20240713153012.jpg", "20240713T153012.jpg", "IMG_20240713_153012_123.jpg", "20240713_153012000_iOS.heic",
			"00000IMG_00000_BURST20240713153012345_COVER.jpg", "DJI_20240713153012_0001_D.JPG", "2024-07-13 15.30.12.jpg", "2024-07-13 15.30.12-1.jpg",
			"2024-07-13_15-30-12.jpg", "2024-07-13T15:30:12.jpg", "2024_07_13_15_30_12.jpg", "2024.07.13 15.30.12.jpg", "2024-07-13-153012.jpg",
			"Screenshot_2024-07-13-15-30-12-123_com.example.png", "Screenshot_20240713-153012.png", "Screenshot 2024-07-13 153012.png",
			"Screenshot 2024-07-13 at 15.30.12.png", "Screen Shot 2024-07-13 at 3.30.12 PM.png", "Screenshot 2024-07-13 at 3.30.12\u202fPM.png",
			"Bildschirmfoto 2024-07-13 um 15.30.12.png", "Screenshot from 2024-07-13 15-30-12.png", "WhatsApp Image 2024-07-13 at 15.30.12.jpeg",
			"signal-2024-07-13-153012.jpg", "signal-2024-07-13-15-30-12-345.jpg", "photo_2024-07-13_15-30-12.jpg", "PHOTO-2024-07-13-15-30-12.jpg",
			"threema-20240713-153012345.jpg", "WIN_20240713_15_30_12_Pro.jpg", "WP_20240713_15_30_12_Pro.jpg", "vlcsnap-2024-07-13-15h30m12s345.png",
			"Capture d’écran 2024-07-13 à 15.30.12.png", "Captura de pantalla 2024-07-13 a las 3.30.12 p.m..png", "截屏2024-07-13 下午3.30.12.png",
			"1720884612345.jpg", "FB_IMG_1720884612345.jpg", "mmexport1720884612345.jpg", "/1999-01-01/IMG_20240713_153012.jpg",
		},
		noon: {
			"IMG-20240713-WA0004.jpg", "VID-20240713-WA0004.mp4", "WP_20240713_001.jpg", "2024-07-13.jpg", "2024-07-13 lake.jpg", "lake 2024-07-13 (2).jpg",
			"20240713-DSC01234.jpg", "2024-07-13 25.30.12.jpg", "20240713_0001234567.jpg",
		},
		"2024-07-13 00:30:12": {"Screen Shot 2024-07-13 at 12.30.12 AM.png"},
		"1965-05-01 12:00:00": {"1965-05-01 wedding.jpg"},
		"": {
			"IMG_1007.JPG", "DSC01234.JPG", "P1010001.JPG", "20249913.jpg", "2023-02-29.jpg", "2024-0713.jpg", "13.07.2024.jpg", "2024.jpg", "19650501.jpg",
			"1970-01-01 01.00.00.jpg", "120240713.jpg", "202407131.jpg", "20240713999999_n.jpg", "4006381333931.jpg", "/2024-07-13/a.jpg", "",
		},
	} {
		for _, name := range names {
			got := ""
			if d := photometa.NameDate(name); d.Source != photometa.NoDate {
				got = d.Time().Format(time.DateTime)
				if (d.Source == photometa.DateFromNameDay) != strings.HasSuffix(want, "12:00:00") {
					t.Errorf("%s: got source %d", name, d.Source)
				}
			}
			if got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func TestNameDate_RecognisesNamesInUTC(t *testing.T) {
	for name, want := range map[string]bool{
		"PXL_20240713_153012345.TS.mp4": true, "20240713_153012000_iOS.MOV": true, "FB_IMG_1720884612345.jpg": true,
		"VID_20240713_153012.mp4": false, "PXL_20240713.mp4": false,
	} {
		if got := photometa.NameDate(name).IsUTC; got != want {
			t.Errorf("%s: IsUTC is %v", name, got)
		}
	}
}

func TestKindOf_ClassifiesByExtension(t *testing.T) {
	for name, want := range map[string]photometa.MediaKind{
		"a.JPG": photometa.StillPhoto, "/x/a.heic": photometa.StillPhoto, "a.DNG": photometa.RawPhoto, "a.mov": photometa.Video,
		"a.txt": photometa.NotMedia, "jpg": photometa.NotMedia, "/x/._a.jpg": photometa.NotMedia, ".pending-1-a.jpg": photometa.NotMedia,
	} {
		if got := photometa.KindOf(name); got != want || photometa.IsPhotoOrVideo(name) != (want != photometa.NotMedia) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestFormatTakenAt_KeepsWallClockTime(t *testing.T) {
	got, ok := photometa.ParseTakenAt(photometa.FormatTakenAt(time.Date(2024, 12, 31, 23, 30, 0, 0, time.FixedZone("", -8*3600))))
	if !ok || got != time.Date(2024, 12, 31, 23, 30, 0, 0, time.UTC) {
		t.Error(got, ok)
	}
}

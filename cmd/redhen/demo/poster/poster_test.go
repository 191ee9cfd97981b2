package poster

import (
	"bytes"
	"image/jpeg"
	"testing"
	"time"
)

func TestJPEG_RendersEverySceneAtEverySize(t *testing.T) {
	seen := map[string]bool{}
	for scene := range SceneHen + 1 {
		for i, size := range [][2]int{{1, 1}, {60, 40}, {30, 50}, {120, 30}} {
			p := Picture{Scene: scene, Lighting: Lighting(int(scene)+i) % (LightNight + 1), Width: size[0], Height: size[1]}
			file := p.JPEG()
			got, err := jpeg.DecodeConfig(bytes.NewReader(file))
			if err != nil || got.Width != p.Width || got.Height != p.Height {
				t.Errorf("%+v is %d by %d, %v", p, got.Width, got.Height, err)
			}
			if i > 0 && seen[string(file)] {
				t.Errorf("%+v looks like another", p)
			}
			seen[string(file)] = true
		}
	}
}

func TestJPEG_IsDeterminedBySeed(t *testing.T) {
	p := Picture{Width: 48, Height: 32, Seed: 1}
	first := p.JPEG()
	if !bytes.Equal(p.JPEG(), first) {
		t.Error("one seed gives two pictures")
	}
	if p.Seed++; bytes.Equal(p.JPEG(), first) {
		t.Error("two seeds give one picture")
	}
}

func TestSampleAlbum_HasAnniversariesAndNoFutureDates(t *testing.T) {
	for today := time.Date(2027, 12, 1, 0, 0, 0, 0, time.UTC); today.Year() < 2029; today = today.AddDate(0, 0, 1) {
		names, years := map[string]bool{}, map[int]bool{}
		for _, p := range SampleAlbum(today) {
			if p.TakenAt.After(today) || names[p.FileName()] {
				t.Fatalf("on %v: %s is yet to come, or there twice", today, p.FileName())
			}
			names[p.FileName()] = true
			yearsAgo := today.Year() - p.TakenAt.Year()
			if yearsAgo > 0 && p.TakenAt.AddDate(yearsAgo, 0, 0).Sub(today).Abs() < 48*time.Hour {
				years[yearsAgo] = true
			}
		}
		if len(years) < 3 {
			t.Fatalf("on %v: this day of %d other years, want 3", today, len(years))
		}
	}
}

func BenchmarkAlbum(b *testing.B) {
	for b.Loop() {
		for _, p := range SampleAlbum(time.Now()) {
			p.JPEG()
		}
	}
}

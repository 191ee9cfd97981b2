package charset

import (
	"fmt"
	"testing"
)

func TestDetect_ScoresTheSameTextOnlyOnce(t *testing.T) {
	text := []byte("Sch\xf6ne Gr\xfc\xdfe aus K\xf6ln")
	scoring := testing.AllocsPerRun(1, func() { mostLikelyEncoding(text) })
	if repeated := testing.AllocsPerRun(10, func() { Detect(text) }); repeated > scoring/10 {
		t.Errorf("a repeated call allocates %v times, and scoring %v times", repeated, scoring)
	}
}

// The test uses so many texts that some of them share a slot of the cache.
func TestDetect_DoesNotConfuseCachedTexts(t *testing.T) {
	for i := range 100 {
		for want, text := range map[string]string{
			"windows-1252": "Sch\xf6ne Gr\xfc\xdfe aus K\xf6ln",
			"windows-1251": "\xcf\xf0\xe8\xe2\xe5\xf2 \xe8\xe7 \xcc\xee\xf1\xea\xe2\xfb",
		} {
			if got := Detect(fmt.Appendf(nil, "%s %d", text, i)).Name; got != want {
				t.Fatalf("text %d: got %s, want %s", i, got, want)
			}
		}
	}
}

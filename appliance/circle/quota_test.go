package circle

import "testing"

func FuzzRoomIsReadAsItIsShown(f *testing.F) {
	for _, s := range []string{"0.02", "1,5", "500", "0", "1e-30", "-1", "NaN", "Inf", "1e9", "4.35", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		bytes, ok := ParseGigabytes(s)
		if again, still := ParseGigabytes(FormatGigabytes(bytes)); ok && (bytes < 0 || !still || again != bytes && bytes < 1<<50) {
			t.Errorf("%q is %d bytes, and %d when it is sent again", s, bytes, again)
		}
	})
}

package circle

import (
	"testing"
)

func TestShopDiskSize(t *testing.T) {
	for _, tt := range []struct {
		backupsGB int64
		share     int
		want      string
	}{
		{0, 90, "32 GB"}, {10, 50, "32 GB"}, {12, 50, "64 GB"}, {100, 10, "256 GB"}, {100, 50, "512 GB"},
		{100, 75, "1 TB"}, {1000, 10, "2 TB"}, {1000, 50, "4 TB"}, {6000, 10, "12 TB"},
	} {
		if got := (DiskAdvice{DiskBytes: shopDiskSize(tt.backupsGB*gigabyte, tt.share)}).FormatDisk(); got != tt.want {
			t.Errorf("%d GB with %d%% reserved: %s, want %s", tt.backupsGB, tt.share, got, tt.want)
		}
	}
}

func FuzzParseKeeperShare(f *testing.F) {
	for text, want := range map[string]int{"50": 50, " 10% ": 10, "90\u00a0%": 90, "５０％": 50, "": 0, "9": 0, "91": 0, "0,5": 0, "-50": 0, "half": 0, "99999999999999999999": 0} {
		if got, err := ParseKeeperShare(text); (err == nil) != (want != 0) || err == nil && got != want {
			f.Errorf("%q: %d, %v", text, got, err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if n, err := ParseKeeperShare(text); err == nil && (n < MinKeeperShare || n > MaxKeeperShare) {
			t.Errorf("%q: %d", text, n)
		}
	})
}

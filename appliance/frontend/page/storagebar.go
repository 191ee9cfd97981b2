package page

import "regexp"

// maxPlausibleFreeBytes exceeds the size of any disk.
const maxPlausibleFreeBytes = 1 << 56

// IsPlausibleFreeSpace reports whether a box can have that many free bytes. A box that cannot measure
// its disk reports a larger number, which pages must not show.
func IsPlausibleFreeSpace(bytes int64) bool { return bytes <= maxPlausibleFreeBytes }

// StorageBar is the data of the template "storage-bar", which shows used and free storage.
type StorageBar struct {
	UsedBytes, TotalBytes int64 // TotalBytes is zero if there is only a text
	Text                  string
}

// NewStorageBar returns a bar that is filled to usedBytes of totalBytes. If nothing is free, the bar
// is full, even if the total is zero.
func NewStorageBar(usedBytes, totalBytes int64, text string) StorageBar {
	if usedBytes >= totalBytes {
		return StorageBar{1, 1, text}
	}
	return StorageBar{usedBytes, totalBytes, text}
}

// IsNearlyFull reports whether less than a tenth of the storage is free.
func (b StorageBar) IsNearlyFull() bool { return b.UsedBytes > b.TotalBytes-b.TotalBytes/10 }

var sizePattern = regexp.MustCompile(`(\d) ([kMGTP]B)\b`)

// JoinSizeUnits puts a no-break space between each size in text and its unit.
func JoinSizeUnits(text string) string { return sizePattern.ReplaceAllString(text, "$1\u00a0$2") }

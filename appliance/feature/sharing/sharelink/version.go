package sharelink

import (
	"fmt"

	"redhen/appliance/files/space"
)

// DownloadVersion identifies the bytes that [Visit.OpenDownload] serves for a file, without opening
// it. The result must not be shown to visitors.
func (v *Visit) DownloadVersion(info space.Info) string {
	return fmt.Sprint(redactionVersion, v.KeepGeotags, info.ETag())
}

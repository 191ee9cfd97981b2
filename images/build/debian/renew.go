package debian

import (
	"context"
	"fmt"
)

// GeneratePinsFile returns the content of pins.txt for the package versions that Debian currently
// has.
func GeneratePinsFile(ctx context.Context, s *PackageStore) (string, error) {
	unpinned := *s
	unpinned.IgnorePins = true
	text := fmt.Sprintf("# Packages of Debian %s that go into the images: name, version, architecture, SHA-256.\n# Written by make pins.\n", Suite)
	for _, arch := range []string{"amd64", "arm64"} {
		names := wifiPackageNames(arch)
		paths, err := unpinned.Fetch(ctx, arch, names...)
		if err != nil {
			return "", err
		}
		for i, path := range paths {
			version, err := ControlField(ctx, path, "Version")
			if err != nil {
				return "", err
			}
			text += Pin{names[i], version, arch, hashFileHex(path)}.String() + "\n"
		}
	}
	return text, nil
}

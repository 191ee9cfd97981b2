package appliance

import (
	"context"
	"path/filepath"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/provision/statedir"
)

// minFreeSpaceForThumbnails is the free space, in bytes, that thumbnails must leave for users'
// files.
const minFreeSpaceForThumbnails = 128 << 20

// newPhotoLibrary returns the photo library of the box. If the box has lost its key, the library
// neither stores thumbnails on disk nor exchanges them with peers.
func (a *Appliance) newPhotoLibrary() *photos.Library {
	cfg := photos.Config{ThumbnailGenerator: a.frontendServices.thumbnailGenerator, Now: a.localTime, Logger: a.log}
	cfg.FormatLevel = func() uint64 { return a.raftNode.CircleFormatLevel() }
	cfg.SetCopiesHidden = func(ctx context.Context, fs *space.FS, paths []string, hidden bool) error {
		return a.Albums().SetCopiesHidden(ctx, fs, paths, hidden)
	}
	if !a.boxIdentity.IsKeyless {
		cfg.ThumbnailDir, cfg.HasFreeSpace = filepath.Join(a.dataPath, statedir.ThumbnailsDir), func() bool { return a.chunkStore.AvailableBytes() > minFreeSpaceForThumbnails }
		cfg.SpaceLocator, cfg.Box, cfg.Net = a.spaceProvider.SpaceLocator(), a.boxIdentity.ID, a.peerTransport
	}
	return photos.New(cfg)
}

// PhotoLibrary returns the photo library of all spaces, which the web UI uses.
func (a *Appliance) PhotoLibrary() *photos.Library { return a.frontendServices.photoLibrary }

package export

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"strconv"
	"time"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
)

// descriptionName is the name of the generated file that holds an album's description. It gets a number
// if the album has a file of that name.
const descriptionName = "description.txt"

// descriptionFile returns the entry and the content of that file. The content is nil if there is none.
func (s Space) descriptionFile(ctx context.Context) (Entry, []byte, error) {
	if s.AlbumTitle == "" {
		return Entry{}, nil, nil
	}
	text, err := photolib.Description(ctx, s.FS)
	if err != nil || text == "" {
		return Entry{}, nil, err
	}
	name, err := s.freeName(ctx, descriptionName)
	if err != nil {
		return Entry{}, nil, err
	}
	content := []byte(text + "\n")
	return Entry{
		Path:      "/" + name,
		Name:      name,
		Size:      int64(len(content)),
		ModTime:   time.Now(),
		VersionID: strconv.FormatUint(uint64(crc32.ChecksumIEEE(content)), 16),
		OpenListed: func(context.Context) (io.ReadCloser, error) {
			file, _, err := OpenBytes(content)
			return file, err
		},
	}, content, nil
}

// freeName returns the first numbered variant of a name that the top folder does not have.
func (s Space) freeName(ctx context.Context, name string) (string, error) {
	for n := 1; ; n++ {
		_, err := s.FS.StatAnyCase(ctx, "/", space.NumberedName(name, n))
		if errors.Is(err, space.ErrNotFound) {
			return space.NumberedName(name, n), nil
		} else if err != nil {
			return "", err
		}
	}
}

// addDescription adds the description of an album to the entries of the folder dir, if that is the top one.
func (s Space) addDescription(ctx context.Context, dir string, entries []Entry) ([]Entry, error) {
	if dir != "/" {
		return entries, nil
	}
	entry, content, err := s.descriptionFile(ctx)
	if content == nil {
		return entries, err
	}
	return append(entries, entry), nil
}

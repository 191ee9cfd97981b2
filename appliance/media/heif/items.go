package heif

import (
	"fmt"
	"image"
	"io"
	"slices"

	"redhen/appliance/media/isobmff"
	"redhen/appliance/media/resample"
)

const (
	maxEmbeddedThumbnails = 8
	maxPropertiesPerItem  = 64 // the list is searched once for every tile that refers to the item
)

// item is one item of a HEIC file, such as a tile, a grid or Exif data.
type item struct {
	itemType     string
	extents      []*io.SectionReader
	properties   []itemProperty
	tileIDs      []int
	thumbnailIDs []int
}

type itemProperty struct {
	name string
	body []byte
}

// itemTable holds the items of a file by item ID.
type itemTable map[int]*item

// getOrCreate returns the item with the given ID, and creates an empty one if necessary. If the
// table already holds maxAtoms items, the new item is returned but not added to it.
func (all itemTable) getOrCreate(id int) *item {
	it := all[id]
	if it == nil {
		if it = new(item); len(all) < maxAtoms {
			all[id] = it
		}
	}
	return it
}

// parseStillImage parses the meta atom of a HEIC file and returns the primary picture with its
// thumbnails.
func parseStillImage(file *io.SectionReader, f *isobmff.Fields) (*Picture, error) {
	f.FullBoxHeader()
	meta, all := unreadBytesReader(f), itemTable{}
	all.parseItemInfo(readPayload(findAtom(meta, "iinf"), maxMetadataBytes))
	all.parseItemLocations(readPayload(findAtom(meta, "iloc"), maxMetadataBytes), file, findAtom(meta, "idat"))
	all.parseReferences(readPayload(findAtom(meta, "iref"), maxMetadataBytes))
	all.parseProperties(findAtom(meta, "iprp"))
	main := all.getOrCreate(int(readPayload(findAtom(meta, "pitm"), 8).PrimaryItemID()))
	p, err := all.buildPicture(main)
	if err != nil {
		return nil, err
	}
	for _, id := range main.thumbnailIDs[:min(len(main.thumbnailIDs), maxEmbeddedThumbnails)] {
		if thumb, err := all.buildPicture(all.getOrCreate(id)); err == nil {
			p.Thumbnails = append(p.Thumbnails, thumb)
		}
	}
	return p, nil
}

// parseItemInfo reads the item types from the iinf atom (ISO 14496-12, 8.11.6).
func (all itemTable) parseItemInfo(f *isobmff.Fields) {
	f.Bytes(int(f.ItemInfoOffset()) - 1) // ItemInfoOffset has consumed one byte
	for _, body := range iterateAtoms(unreadBytesReader(f)) {
		_, id, itemType := readPayload(body, 16).ItemInfo()
		all.getOrCreate(int(id)).itemType = itemType
	}
}

// parseItemLocations reads the item locations from the iloc atom (ISO 14496-12, 8.11.3).
func (all itemTable) parseItemLocations(f *isobmff.Fields, file, inline *io.SectionReader) {
	table, extentBudget := f.LocationTable(), 4*maxAtoms
	for range min(table.ItemCount, maxAtoms) {
		location := table.NextItem()
		it, from := all.getOrCreate(int(location.ID)), file
		if location.ConstructionMethod != 0 {
			from = inline
		}
		for n := location.ExtentCount; n > 0 && extentBudget > 0; n, extentBudget = n-1, extentBudget-1 {
			at, length := table.NextExtent()
			if at = min(at, from.Size()); length == 0 {
				length = from.Size() - at
			}
			it.extents = append(it.extents, io.NewSectionReader(from, at, length))
		}
	}
}

// parseReferences reads the references to grid tiles and thumbnails from the iref atom (ISO
// 14496-12, 8.11.12).
func (all itemTable) parseReferences(f *isobmff.Fields) {
	version, _ := f.FullBoxHeader()
	idBytes := isobmff.FieldWidth(2, version > 0)
	for name, body := range iterateAtoms(unreadBytesReader(f)) {
		r := readPayload(body, maxMetadataBytes)
		from := r.Int(idBytes)
		for range min(r.Int(2), len(r.Unread)/idBytes) {
			switch to := r.Int(idBytes); name {
			case "dimg":
				all.getOrCreate(from).tileIDs = append(all.getOrCreate(from).tileIDs, to)
			case "thmb":
				all.getOrCreate(to).thumbnailIDs = append(all.getOrCreate(to).thumbnailIDs, from)
			}
		}
	}
}

// parseProperties reads the item properties from the iprp atom (ISO 23008-12, 9.3).
func (all itemTable) parseProperties(iprp *io.SectionReader) {
	var list []itemProperty
	for name, body := range iterateAtoms(findAtom(iprp, "ipco")) {
		list = append(list, itemProperty{name, readPayload(body, maxMetadataBytes).Unread})
	}
	count := 0
	for id, indexes := range readPayload(findAtom(iprp, "ipma"), maxMetadataBytes/8).ItemProperties() {
		if count++; count > maxAtoms {
			break
		}
		it := all.getOrCreate(int(id))
		for _, i := range indexes {
			if 0 < i && i <= len(list) && len(it.properties) < maxPropertiesPerItem {
				it.properties = append(it.properties, list[i-1])
			}
		}
	}
}

// buildPicture returns the picture for an item that is a single HEVC tile or a grid of such tiles.
func (all itemTable) buildPicture(it *item) (*Picture, error) {
	p, tiles := &Picture{TileColumns: 1}, []*item{it}
	if it.itemType == "grid" && len(it.extents) > 0 { // the item is a grid of tiles (ISO 23008-12, 6.6.2.3)
		f := readPayload(it.extents[0], 4)
		f.Bytes(2)
		rows := 1 + f.Int(1)
		if p.TileColumns = 1 + f.Int(1); len(it.tileIDs) != rows*p.TileColumns || len(it.tileIDs) > maxAtoms {
			return nil, fmt.Errorf("%w: %d tiles in a grid of %d by %d", ErrNoPicture, len(it.tileIDs), p.TileColumns, rows)
		}
		tiles = nil
		for _, id := range it.tileIDs {
			tiles = append(tiles, all.getOrCreate(id))
		}
		var first Picture // some files specify the colour space only on the tiles, not on the grid
		first.applyProperties(tiles[0])
		p.ColourSpace, p.HasColourParams = first.ColourSpace, first.HasColourParams
	}
	for _, t := range tiles {
		i := slices.IndexFunc(t.properties, func(p itemProperty) bool { return p.name == "hvcC" })
		if t.itemType != "hvc1" || i < 0 {
			return nil, fmt.Errorf("%w: item type is %q", ErrNoPicture, t.itemType)
		}
		p.Tiles = append(p.Tiles, Tile{t.properties[i].body, t.extents})
	}
	p.applyProperties(it)
	return p.validate()
}

// applyProperties applies the properties of an item to p, in their order (ISO 23008-12, 6.5).
func (p *Picture) applyProperties(it *item) {
	for _, prop := range it.properties {
		switch f := isobmff.NewFields(prop.body, isobmff.MaskOverflow); prop.name {
		case "ispe":
			f.FullBoxHeader()
			p.VisibleRect = image.Rect(0, 0, f.Int(4), f.Int(4))
		case "colr":
			p.parseColourInfo(f)
		case "clap":
			p.applyCleanAperture(f)
		case "irot": // quarter turns, anticlockwise
			p.Orientation = p.Orientation.Compose(resample.ExifOrientation([4]int{1, 8, 3, 6}[f.Int(1)&3]))
		case "imir":
			mode := f.Int(1) & 1
			p.Orientation = p.Orientation.Compose(resample.Orientation{FlipY: mode == 0, FlipX: mode == 1})
		}
	}
}

// applyCleanAperture parses a clean aperture, which is a crop rectangle (ISO 14496-12, 12.1.4), and
// crops p to it. The rectangle refers to the picture after the rotations and mirrorings that
// precede it in the file.
func (p *Picture) applyCleanAperture(f *isobmff.Fields) {
	var v [4]float64 // width, height, and the x and y offsets from the picture's centre
	for i := range v {
		v[i] = float64(int32(f.Int(4))) / float64(max(f.Int64(4), 1))
	}
	if p.Orientation.FlipX {
		v[2] = -v[2]
	}
	if p.Orientation.FlipY {
		v[3] = -v[3]
	}
	if p.Orientation.Transpose {
		v = [4]float64{v[1], v[0], v[3], v[2]}
	}
	at := p.VisibleRect.Min.Add(image.Pt(int((float64(p.VisibleRect.Dx())-v[0])/2+v[2]), int((float64(p.VisibleRect.Dy())-v[1])/2+v[3])))
	p.VisibleRect = p.VisibleRect.Intersect(image.Rectangle{at, at.Add(image.Pt(int(v[0]), int(v[1])))})
}

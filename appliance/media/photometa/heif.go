package photometa

import "strings"

// parseHEIF parses a HEIC or AVIF image, given the content of its meta box. The Exif and XMP data
// may be anywhere in the file (ISO/IEC 23008-12). Depth and gain maps have XMP items of their own.
func (m *Metadata) parseHEIF(file, meta fileSection) {
	m.readHEIFSize(meta)
	s, iinf := stillParser{Metadata: m}, meta.findBox("iinf")
	// The list has an entry for each tile, so separate reads could use up the file's limit.
	list := newMemorySection(iinf.sliceFrom(iinf.readFields(1).ItemInfoOffset()).readPrefix(maxReadSize))
	*list.readsLeft = int(list.size)
	for _, infe := range list.isoBoxes() {
		f := infe.readFields(infe.size)
		switch version, id, itemType := f.ItemInfo(); {
		case version < 2 || s.blockCount >= maxBlocksPerFile:
		case itemType == "Exif" && s.admitBlock(infe):
			item := locateItem(file, meta, id)
			s.addExif(item.sliceFrom(4 + item.bigEndianAt(0, 4)))
		case itemType == "mime" && strings.Contains(string(f.Unread), "application/rdf+xml"):
			s.addXMP(locateItem(file, meta, id))
		}
	}
	s.finish()
	if m.Width != 0 {
		s.findEmbeddedVideo(file)
	}
}

// readHEIFSize reads the size of the primary image. The Exif orientation does not affect the size,
// because a HEIF image has its own rotation property.
func (m *Metadata) readHEIFSize(meta fileSection) {
	primaryID, iprp := meta.readBoxFields("pitm").PrimaryItemID(), meta.findBox("iprp")
	isPrimaryProperty := map[int]bool{}
	for id, indexes := range iprp.readBoxFields("ipma").ItemProperties() {
		if id == primaryID {
			for _, i := range indexes {
				isPrimaryProperty[i] = true
			}
		}
	}
	n, transposed := 0, false
	for name, body := range iprp.findBox("ipco").isoBoxes() {
		if n++; !isPrimaryProperty[n] {
			continue
		}
		switch c := body.readFields(min(body.size, 12)); name {
		case "ispe":
			c.FullBoxHeader()
			m.Width, m.Height = int(int32(c.Int(4))), int(int32(c.Int(4)))
		case "irot":
			transposed = c.Int(1)&1 == 1
		}
	}
	if transposed {
		m.Width, m.Height = m.Height, m.Width
	}
}

// locateItem returns the first extent of an item (ISO/IEC 14496-12, 8.11.3).
func locateItem(file, meta fileSection, id int64) fileSection {
	c := meta.readBoxFields("iloc")
	table := c.LocationTable()
	for n := table.ItemCount; n > 0 && len(c.Unread) > 0 && table.HasLengths; n-- {
		item := table.NextItem()
		for k := item.ExtentCount; k > 0 && len(c.Unread) > 0; k-- {
			if at, size := table.NextExtent(); item.ID == id {
				if item.ConstructionMethod == 1 {
					return meta.findBox("idat").subsection(at, size)
				}
				return file.subsection(at, size)
			}
		}
	}
	return file.subsection(0, 0)
}

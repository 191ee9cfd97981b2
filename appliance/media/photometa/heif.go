package photometa

// parseHEIF reads the size of the primary image and the Exif data, which may be anywhere in the
// file (ISO/IEC 23008-12). The Exif orientation does not affect the size, because a HEIF image has
// its own rotation property.
func (f *Metadata) parseHEIF(file, meta fileSection) {
	if id, ok := exifItemID(meta.findBox("iinf")); ok {
		item := locateItem(file, meta, id)
		skip := byteCursor(item.readBytes(0, 4))
		f.parseExif(item.sliceFrom(4 + int64(skip.readUint(4))))
	}
	pitm := byteCursor(meta.findBox("pitm").readAll())
	long := pitm.readUint(4)>>24 > 0
	iprp := meta.findBox("iprp")
	indexes, transposed := itemPropertyIndexes(iprp.findBox("ipma").readAll(), pitm.readShortOrLong(2, long)), false
	n := uint64(0)
	for name, body := range iprp.findBox("ipco").isoBoxes() {
		if n++; !indexes[n] {
			continue
		}
		switch c := byteCursor(body.readBytes(0, min(body.size, 12))); name {
		case "ispe":
			c.readUint(4)
			f.Width, f.Height = int(int32(c.readUint(4))), int(int32(c.readUint(4)))
		case "irot":
			transposed = c.readUint(1)&1 == 1
		}
	}
	if transposed {
		f.Width, f.Height = f.Height, f.Width
	}
}

// exifItemID returns the ID of the item that holds the Exif data.
func exifItemID(iinf fileSection) (id uint64, ok bool) {
	head := byteCursor(iinf.readBytes(0, 1))
	for _, infe := range iinf.sliceFrom(6 + 2*int64(min(head.readUint(1), 1))).isoBoxes() {
		c := byteCursor(infe.readBytes(0, min(infe.size, 14)))
		version := c.readUint(4) >> 24
		id = c.readShortOrLong(2, version > 2)
		if c.readUint(2); version >= 2 && len(c) >= 4 && string(c[:4]) == "Exif" {
			return id, true
		}
	}
	return 0, false
}

// locateItem returns the first extent of an item (ISO/IEC 14496-12, 8.11.3).
func locateItem(file, meta fileSection, id uint64) fileSection {
	c := byteCursor(meta.findBox("iloc").readAll())
	version, sizes := c.readUint(4)>>24, int(c.readUint(2))
	offset, length, base, index, method := sizes>>12, sizes>>8&15, sizes>>4&15, 0, 0
	if version > 0 {
		index, method = sizes&15, 2
	}
	for n := c.readShortOrLong(2, version > 1); n > 0 && len(c) > 0 && length > 0; n-- {
		item, in := c.readShortOrLong(2, version > 1), file
		inMeta := c.readUint(method)&15 == 1
		c.readUint(2)
		from := c.readUint(base)
		for extents := c.readUint(2); extents > 0 && len(c) > 0; extents-- {
			c.readUint(index)
			if at, size := c.readUint(offset), c.readUint(length); item == id {
				if inMeta {
					in = meta.findBox("idat")
				}
				return in.subsection(int64(from+at), int64(size))
			}
		}
	}
	return file.subsection(0, 0)
}

// itemPropertyIndexes returns the set of indexes of the properties that belong to the HEIF item id.
// c is the content of the ipma box, which associates items with properties. The indexes start at 1.
func itemPropertyIndexes(c byteCursor, id uint64) map[uint64]bool {
	head, indexes := c.readUint(4), map[uint64]bool{}
	wide, mask := head&1 == 1, uint64(0x7f)
	if wide {
		mask = 0x7fff
	}
	for n := c.readUint(4); n > 0 && len(c) > 0; n-- {
		item := c.readShortOrLong(2, head>>24 > 0)
		for range c.readUint(1) {
			if p := c.readShortOrLong(1, wide) & mask; item == id {
				indexes[p] = true
			}
		}
	}
	return indexes
}

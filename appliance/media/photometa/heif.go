package photometa

// heif takes the size of the main picture, and Exif from wherever it lies (ISO/IEC 23008-12).
// The turn of Exif does not count here: the picture has one of its own.
func (f *Facts) heif(file, meta part) {
	if id, ok := exifItem(meta.box("iinf")); ok {
		item := locate(file, meta, id)
		skip := cursor(item.bytes(0, 4))
		f.exif(item.from(4 + int64(skip.take(4))))
	}
	pitm := cursor(meta.box("pitm").all())
	long := pitm.take(4)>>24 > 0
	iprp := meta.box("iprp")
	own, across := properties(iprp.box("ipma").all(), pitm.either(2, long)), false
	n := uint64(0)
	for name, body := range iprp.box("ipco").boxes() {
		if n++; !own[n] {
			continue
		}
		switch c := cursor(body.bytes(0, min(body.size, 12))); name {
		case "ispe":
			c.take(4)
			f.Width, f.Height = int(int32(c.take(4))), int(int32(c.take(4)))
		case "irot":
			across = c.take(1)&1 == 1
		}
	}
	if across {
		f.Width, f.Height = f.Height, f.Width
	}
}

// exifItem returns the number of the item that has Exif.
func exifItem(iinf part) (id uint64, ok bool) {
	head := cursor(iinf.bytes(0, 1))
	for _, infe := range iinf.from(6 + 2*int64(min(head.take(1), 1))).boxes() {
		c := cursor(infe.bytes(0, min(infe.size, 14)))
		version := c.take(4) >> 24
		id = c.either(2, version > 2)
		if c.take(2); version >= 2 && len(c) >= 4 && string(c[:4]) == "Exif" {
			return id, true
		}
	}
	return 0, false
}

// locate returns the first extent of an item (ISO/IEC 14496-12, 8.11.3).
func locate(file, meta part, id uint64) part {
	c := cursor(meta.box("iloc").all())
	version, sizes := c.take(4)>>24, int(c.take(2))
	offset, length, base, index, method := sizes>>12, sizes>>8&15, sizes>>4&15, 0, 0
	if version > 0 {
		index, method = sizes&15, 2
	}
	for n := c.either(2, version > 1); n > 0 && len(c) > 0 && length > 0; n-- {
		item, in := c.either(2, version > 1), file
		inMeta := c.take(method)&15 == 1
		c.take(2)
		from := c.take(base)
		for extents := c.take(2); extents > 0 && len(c) > 0; extents-- {
			c.take(index)
			if at, size := c.take(offset), c.take(length); item == id {
				if inMeta {
					in = meta.box("idat")
				}
				return in.sub(int64(from+at), int64(size))
			}
		}
	}
	return file.sub(0, 0)
}

// properties returns the numbers of an item's properties, which count from 1.
func properties(c cursor, id uint64) map[uint64]bool {
	head, own := c.take(4), map[uint64]bool{}
	wide, mask := head&1 == 1, uint64(0x7f)
	if wide {
		mask = 0x7fff
	}
	for n := c.take(4); n > 0 && len(c) > 0; n-- {
		item := c.either(2, head>>24 > 0)
		for range c.take(1) {
			if p := c.either(1, wide) & mask; item == id {
				own[p] = true
			}
		}
	}
	return own
}

package redact

import (
	"slices"

	"redhen/appliance/media/isobmff"
)

// isoBox is a box of the ISO base media file format (ISO-BMFF, ISO 14496-12). Videos, HEIC files
// and AVIF files consist of such boxes.
type isoBox struct {
	boxType          string
	extent, bodySpan byteSpan
}

// maxSiblingBoxes limits the number of ISO-BMFF (MP4) boxes that are parsed under one parent. For
// scale, a fragmented video has about two top-level boxes per second.
const maxSiblingBoxes = 1 << 17

// listBoxes returns the boxes in p, up to the first invalid one. The result complete is true if no
// unparsed boxes remain after those.
func (s *analyzer) listBoxes(p byteSpan) (list []isoBox, complete bool) {
	r := isobmff.Reader{MaxBoxes: maxSiblingBoxes, OverflowPolicy: isobmff.RejectOverflow, Read: func(at, _ int64) []byte {
		return s.peek(byteSpan{at, p.end}, 16)
	}}
	for b := range r.Boxes(p.start, p.end) {
		list, p.start = append(list, isoBox{b.Type, byteSpan{b.Start, b.End}, byteSpan{b.BodyOffset, b.End}}), b.End
	}
	return list, p.size() < 8
}

// findBox returns the body of the first box at the given path of box types.
func (s *analyzer) findBox(p byteSpan, path ...string) (byteSpan, bool) {
	for _, name := range path {
		list, _ := s.listBoxes(p)
		i := slices.IndexFunc(list, func(b isoBox) bool { return b.boxType == name })
		if i < 0 {
			return byteSpan{}, false
		}
		p = list[i].bodySpan
	}
	return p, true
}

// readBoxFields returns a reader for the body of the ISO-BMFF box at the given path of box types.
// If there is no such box, the reader is empty, so every read from it returns zero and sets its
// Truncated flag.
func (s *analyzer) readBoxFields(p byteSpan, path ...string) *isobmff.Fields {
	body, _ := s.findBox(p, path...)
	return isobmff.NewFields(s.readAll(body), isobmff.RejectOverflow)
}

// peekFields returns a reader for up to n bytes from the start of p. It is valid until the next
// read from the file.
func (s *analyzer) peekFields(p byteSpan, n int64) *isobmff.Fields {
	return isobmff.NewFields(s.peek(p, n), isobmff.RejectOverflow)
}

// keepBoxHeader marks the size and type fields of an ISO-BMFF box to be copied unchanged into the
// redacted file.
func (s *analyzer) keepBoxHeader(b isoBox) { s.keepSpan(byteSpan{b.extent.start, b.bodySpan.start}) }

// replaceWithFreeBox turns a box into a zeroed "free" box, which readers ignore.
func (s *analyzer) replaceWithFreeBox(b isoBox) {
	s.keepBoxHeader(b)
	s.addPatch(b.extent.start+4, []byte("free"))
}

// filterBoxes keeps the boxes in p whose types are listed in keepTypes, and descends into those
// listed in containerTypes. All other boxes become "free" boxes.
func (s *analyzer) filterBoxes(p byteSpan, keepTypes, containerTypes string) bool {
	list, complete := s.listBoxes(p)
	for _, b := range list {
		switch {
		case isInCommaList(b.boxType, keepTypes):
			s.keepSpan(b.extent)
		case isInCommaList(b.boxType, containerTypes):
			s.keepBoxHeader(b)
			complete = s.tryParse(func() bool { return s.filterBoxes(b.bodySpan, keepTypes, containerTypes) }) && complete
		default:
			s.replaceWithFreeBox(b)
		}
	}
	return complete
}

// parseISOBMFF marks the bytes of an ISO-BMFF video or image that survive redaction, and reports
// whether the file could be parsed. Media data is kept only if a video track, an audio track or a
// supported HEIF item refers to it.
func (s *analyzer) parseISOBMFF(file byteSpan) bool {
	list, _ := s.listBoxes(file) // vendor data after the last box is zeroed
	if len(list) == 0 || !isInCommaList(list[0].boxType, "ftyp,moov,mdat,wide,free,skip,pnot") {
		return false
	}
	fragmented := slices.ContainsFunc(list, func(b isoBox) bool { return b.boxType == "moof" })
	isVideo, isImage := false, false
	var removedFromMovie, removed []isoBox
	for _, b := range list {
		ok := true
		switch s.keepBoxHeader(b); {
		case isInCommaList(b.boxType, "ftyp,styp,sidx,mfra"), b.boxType == "mdat" && fragmented:
			s.keepSpan(b.bodySpan)
		case b.boxType == "mdat":
		case b.boxType == "moov":
			var boxes []isoBox
			boxes, ok = s.parseMovie(file, b.bodySpan, fragmented)
			removedFromMovie, isVideo = append(removedFromMovie, boxes...), true
		case b.boxType == "moof":
			ok = s.filterBoxes(b.bodySpan, "mfhd,tfhd,tfdt,trun,sbgp,sgpd,sdtp", "traf")
		case b.boxType == "meta" && s.isImageMetaBox(b.bodySpan):
			ok, isImage = s.parseHEIFItems(file, b.bodySpan), true
		case b.boxType == "mpvd" && s.tryParse(func() bool { return s.parseISOBMFF(b.bodySpan) }): // the video of a motion photo
		default:
			removed = append(removed, b)
		}
		if !ok || len(removedFromMovie) > maxSiblingBoxes {
			return false
		}
	}
	if removed = append(removedFromMovie, removed...); isVideo && !isImage {
		removed = s.writeVideoDate(file, removed)
	}
	for _, b := range removed {
		s.replaceWithFreeBox(b)
	}
	return isVideo || isImage
}

// parseMovie keeps the video and audio tracks of a moov box. Other tracks hold data such as
// subtitles or the camera's GPS track, and are removed. A track cannot be removed from a fragmented
// video, so such a file is rejected. The caller must overwrite the returned boxes.
func (s *analyzer) parseMovie(file, moov byteSpan, fragmented bool) (removed []isoBox, ok bool) {
	list, complete := s.listBoxes(moov)
	hasTrack := false
	for _, b := range list {
		handler := ""
		if b.boxType == "trak" {
			f := s.readBoxFields(b.bodySpan, "mdia", "hdlr")
			f.Bytes(8)
			handler = string(f.Bytes(4))
		}
		switch {
		case isInCommaList(b.boxType, "mvhd,mvex"):
			s.keepSpan(b.extent)
		case isInCommaList(handler, "vide,soun,pict"):
			s.keepBoxHeader(b)
			complete, hasTrack = complete && s.parseTrack(file, b.bodySpan, handler != "soun"), true
		case b.boxType == "trak" && fragmented:
			return nil, false
		default:
			removed = append(removed, b)
		}
	}
	return removed, complete && hasTrack
}

// parseTrack marks the bytes of one video or audio track that survive redaction. It returns false
// for a track with an unknown video codec, or with frames that are image files and may carry their
// own Exif data.
func (s *analyzer) parseTrack(file, trak byteSpan, isVideo bool) bool {
	tables, found := s.findBox(trak, "mdia", "minf", "stbl")
	described, _ := s.findBox(tables, "stsd")
	codecs, _ := s.listBoxes(described.sliceFrom(8))
	isUnknownCodec := func(b isoBox) bool {
		return !isInCommaList(b.boxType, "avc1,avc3,hvc1,hev1,dvh1,dvhe,av01,vp08,vp09,mp4v,s263,h263,apch,apcn,apcs,apco,ap4h,ap4x")
	}
	if !found || len(codecs) == 0 || isVideo && slices.ContainsFunc(codecs, isUnknownCodec) {
		return false
	}
	return s.filterBoxes(trak, "tkhd,edts,tapt,mdhd,hdlr,vmhd,smhd,nmhd,dinf,stsd,stts,ctts,cslg,stss,stps,sdtp,stsc,stsz,stco,co64,sgpd,sbgp", "mdia,minf,stbl") &&
		s.keepSamples(file, tables, s.pcmAudioFrameSize(codecs[0], isVideo))
}

// pcmAudioFrameSize returns the size in bytes of one sample of uncompressed audio, computed from the
// codec description. Old QuickTime files need this, because their sample size table says 1 instead
// of the real size. It returns 0 if the size is unknown.
func (s *analyzer) pcmAudioFrameSize(codec isoBox, isVideo bool) int64 {
	if isVideo || !isInCommaList(codec.boxType, "sowt,twos,raw ,in24,in32,fl32,fl64,ulaw,alaw") {
		return 0
	}
	f := s.peekFields(codec.bodySpan, 44)
	f.Bytes(8)
	version := f.Int64(2)
	f.Bytes(6)
	channels, bits := f.Int64(2), f.Int64(2)
	if f.Bytes(16); version == 1 {
		return f.Int64(4)
	}
	if isInCommaList(codec.boxType, "ulaw,alaw") {
		return channels
	}
	return channels * bits / 8
}

// keepSamples marks the media data of a track to be kept in the redacted file, chunk by chunk (ISO
// 14496-12 §8.7). The span tables is the track's sample table (stbl) box, and frame is the sample
// size in bytes to use if that table gives the size as 1. A track whose first frame contains a
// position is rejected.
func (s *analyzer) keepSamples(file, tables byteSpan, frame int64) bool {
	sizes, runs, chunks, width := s.readBoxFields(tables, "stsz"), s.readBoxFields(tables, "stsc"), s.readBoxFields(tables, "stco"), 4
	if len(chunks.Unread) == 0 {
		chunks, width = s.readBoxFields(tables, "co64"), 8
	}
	sizes.Bytes(4)
	sampleSize := sizes.Int64(4)
	if sizes.Bytes(4); sampleSize == 1 {
		sampleSize = frame
	}
	runs.Bytes(8)
	chunks.Bytes(4)
	var inChunk int64
	for i, n := int64(1), chunks.Int64(4); i <= n && s.spendBudget(1); i++ {
		for len(runs.Unread) >= 12 && int64(bigEndian.Uint32(runs.Unread)) <= i {
			inChunk = int64(bigEndian.Uint32(runs.Bytes(12)[4:]))
		}
		size := inChunk * sampleSize
		for k := int64(0); sampleSize == 0 && k < inChunk && !sizes.Truncated; k++ {
			size += sizes.Int64(4)
		}
		p, fits := file.subspan(chunks.Int64(width), size)
		if !fits || sizes.Truncated || chunks.Truncated || i == 1 && frameHasGPS(s.peek(p, 4<<10)) {
			return false
		}
		s.keepSpan(p)
	}
	return !sizes.Truncated && !chunks.Truncated
}

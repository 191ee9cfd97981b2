#!/bin/sh
# Generates the files in this directory with ffmpeg and exiftool. All metadata that redaction must
# remove contains the word SECRET or the location 48.8577 N, 2.295 E.
set -e
ff() { ffmpeg -v error -y -f lavfi -i testsrc=s=32x32:r=5:d=1 "$@"; }
tell() {
	exiftool -q -m -overwrite_original -GPSLatitude=48.8577 -GPSLatitudeRef=N -GPSLongitude=2.295 -GPSLongitudeRef=E \
		-XMP:GPSLatitude=48.8577 -XMP:City=SECRET -XMP:Creator=SECRET -Artist=SECRET -OwnerName=SECRET -SerialNumber=SECRET \
		-LensSerialNumber=SECRET -UserComment=SECRET -IPTC:City=SECRET -Comment=SECRET -DateTimeOriginal='2024:07:13 15:30:12' -Orientation#=6 "$@"
}
for kind in jpg png webp gif tif bmp avif; do ff -frames:v 1 still.$kind; done
cp still.jpg small.jpg
tell small.jpg still.png still.webp still.gif still.tif still.avif
head -c 70000 /dev/zero | tr '\0' ' ' | sed 's/       /SECRET /g' >long.txt
tell '-ThumbnailImage<=small.jpg' -XMP-GPano:ProjectionType=equirectangular still.jpg
cp small.jpg long.jpg && exiftool -q -overwrite_original '-XMP:Description<=long.txt' long.jpg && gzip -9nf long.jpg
printf '1\n00:00:00,000 --> 00:00:01,000\nSECRET 48.8577\n' >way.srt
sound='-f lavfi -i sine=d=1:r=8000'
ff $sound -i way.srt -c:s mov_text -pix_fmt yuv420p -b:a 8k -metadata location=+48.8577+002.2950/ -metadata artist=SECRET film.mp4
ff $sound -c:a pcm_u8 -pix_fmt yuv420p -movflags use_metadata_tags+faststart -metadata com.apple.quicktime.location.ISO6709=+48.8577+002.2950/ film.mov
exiftool -q -overwrite_original -UserData:GPSCoordinates='48.8577, 2.295' -ItemList:GPSCoordinates='48.8577, 2.295' -XMP:City=SECRET film.mov film.mp4
ff -pix_fmt yuv420p -movflags frag_keyframe+empty_moov -metadata location=+48.8577+002.2950/ -metadata artist=SECRET fragments.mp4
rm small.jpg long.txt way.srt

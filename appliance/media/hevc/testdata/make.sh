#!/bin/sh
# Generates the HEVC streams in this directory, and the small test files of the other media
# packages, from ffmpeg's test patterns. It needs ffmpeg with x265, cjpeg and cwebp. Two streams
# also need kvazaar.
set -e
cd "$(dirname "$0")"
draw() { # arguments: width, height, filters, then ffmpeg's output options
	graph="mandelbrot=s=$1x$2:start_scale=1.2,$3"
	shift 3
	ffmpeg -v error -y -f lavfi -i "$graph" "$@"
}
name() { mv t.265 "$1.$(ffmpeg -v error -i t.265 -frames 1 -f md5 - | cut -c5-12).265"; }
x265() { draw 140 76 "noise=alls=6,format=$2" -frames 1 -c:v libx265 -x265-params "log-level=none:info=0:$3" -f hevc t.265 && name "$1"; }

lists() {
	for size in 4 8 16 32; do for mode in INTRA INTER; do for c in LUMA CHROMAU CHROMAV; do
		echo "$mode${size}X${size}_$c ="
		seq -s, $((size + ${#c} + $(echo $mode | grep -c E))) 200 | cut -d, -f1-$((size == 4 ? 16 : 64))
		[ $size -lt 16 ] || printf '%s\n%s\n' "$mode${size}X${size}_${c}_DC =" $((size - 3))
	done; done; done
}

rm -f ./*.265
lists >t.txt
x265 plain yuv420p crf=24
x265 deep-weighted yuv420p10le crf=22:scaling-list=t.txt:cbqpoffs=4:crqpoffs=-5:deblock=3,-2:hrd=1:vbv-maxrate=900:vbv-bufsize=900
x265 422-slices yuv422p10le crf=28:ctu=16:slices=2:qg-size=8:aq-strength=3:scaling-list=default
x265 444-skips yuv444p crf=20:tskip=1:tu-intra-depth=4:rd=6:wpp=0:signhide=0
x265 grey-lossless gray qp=12:cu-lossless=1:rd=6:ctu=32
draw 72 40 format=yuv420p -frames 9 -c:v libx265 -x265-params log-level=none:info=0:keyint=8:min-keyint=8:temporal-layers=1 -bsf 'noise=drop=not(key*n)' -f hevc t.265
name middle-of-a-film
draw 200 136 format=yuv420p -frames 1 -f rawvideo t.yuv
kvazaar -i t.yuv --input-res 200x136 -o t.265 --no-info --hash none -q 34 --sao full --tiles-width-split 64 --tiles-height-split u2 2>/dev/null && name tiles
kvazaar -i t.yuv --input-res 200x136 -o t.265 --no-info --hash none -q 34 --sao full --wpp --slices wpp 2>/dev/null && name dependent
rm t.yuv t.txt

cd ../..
draw 83 53 format=rgb24 -frames 1 t.ppm
cjpeg -optimize -restart 2B t.ppm >jfif/testdata/restarts.jpg
cjpeg -progressive t.ppm >jfif/testdata/progressive.jpg
cjpeg -progressive -sample 2x1 -quality 40 t.ppm >jfif/testdata/progressive-422.jpg
cjpeg -progressive -grayscale -sample 2x2 t.ppm >jfif/testdata/grey.jpg
printf '0;\n1;\n2;\n' >t.txt
cjpeg -optimize -sample 1x1 -scans t.txt t.ppm >jfif/testdata/three-scans.jpg

# Four quadrants: red and green at the top, blue and white at the bottom.
quarters="format=gbrp,geq=r='30+190*eq(lt(X,W/2),lt(Y,H/2))':g='30+190*gte(X,W/2)':b='30+190*gte(Y,H/2)'"
hevc="-frames 1 -c:v libx265 -x265-params log-level=none:info=0:crf=20"
draw 128 128 "$quarters,scale=out_range=pc,format=yuvj420p,noise=c0s=9" $hevc -f hevc heif/heiftest/tile.265
draw 128 96 "format=gbrp,lutrgb=r=30:g=30:b=220,format=yuv420p" $hevc -f hevc heif/heiftest/small.265
draw 64 32 "$quarters,scale=out_color_matrix=bt709,format=yuv420p10le" -colorspace bt709 $hevc -tag:v hvc1 t.mov
ffmpeg -v error -y -i t.mov -c copy -metadata:s:v rotate=270 heif/heiftest/film.mov
draw 64 32 "$quarters,format=rgb24" -frames 1 t.ppm
cwebp -quiet -q 90 t.ppm -o downscale/testdata/quarters.webp
cjpeg -rgb -optimize t.ppm >downscale/testdata/rgb.jpg
rm t.ppm t.txt t.mov

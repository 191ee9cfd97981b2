// What no box decodes, a browser can: it draws the picture, or a film's first moment, and
// offers that to the box. Where it cannot either, the drawn icon stays.
const side = 1600;
const patience = 20000;

const event = (target, name) => new Promise((resolve, reject) => {
  target.addEventListener(name, resolve, { once: true });
  target.addEventListener("error", reject, { once: true });
  setTimeout(reject, patience);
});

const jpeg = (source, width, height) => new Promise((resolve, reject) => {
  if (!width || !height) return reject(new Error("no picture"));
  const scale = Math.min(1, side / Math.max(width, height));
  const canvas = Object.assign(document.createElement("canvas"), { width: Math.ceil(width * scale), height: Math.ceil(height * scale) });
  canvas.getContext("2d").drawImage(source, 0, 0, canvas.width, canvas.height);
  canvas.toBlob((blob) => blob ? resolve(blob) : reject(new Error("no picture")), "image/jpeg", 0.85);
});

const ofFilm = async (from) => {
  const src = from instanceof Blob ? URL.createObjectURL(from) : from;
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true, preload: "metadata", src });
  try {
    await event(video, "loadedmetadata");
    video.currentTime = Math.min(0.1, video.duration / 2);
    await event(video, "seeked");
    return await jpeg(video, video.videoWidth, video.videoHeight);
  } finally {
    video.removeAttribute("src");
    video.load(); // it lets go of the line
    if (src !== from) URL.revokeObjectURL(src);
  }
};

const ofStill = async (from) => {
  const picture = await createImageBitmap(from instanceof Blob ? from : await (await fetch(from)).blob());
  return jpeg(picture, picture.width, picture.height).finally(() => picture.close());
};

// offer draws a file, or what is at an address, and sends it; true when the box took it.
export const offer = async (from, film, to) => {
  try {
    const body = await (film ? ofFilm : ofStill)(from);
    return (await fetch(to, { method: "POST", body, headers: { "Content-Type": "application/octet-stream" } })).ok;
  } catch {
    return false;
  }
};

// The tiny picture that a photo has inside gives way to its print when the box has made that.
const sharpen = async (img) => {
  const src = img.src;
  for (let n = 1; n <= 5; n++) {
    await new Promise((resolve) => setTimeout(resolve, 1000 * 2 ** n));
    if (img.naturalHeight > 240) return;
    if (img.complete) img.src = `${src}&again=${n}`;
  }
};

// Those of a page are drawn when they come into sight, one at a time.
const met = new WeakSet();
let turn = Promise.resolve();
const sight = new IntersectionObserver((entries) => {
  for (const { target: img } of entries.filter((entry) => entry.isIntersecting)) {
    sight.unobserve(img);
    met.add(img);
    if (!img.dataset.draw) sharpen(img);
    else turn = turn.then(async () => {
      if (await offer(img.dataset.draw, "film" in img.dataset, img.src)) img.src += "&drawn";
    });
  }
});
export const watch = (part) => part.querySelectorAll("img[data-draw], img[data-waits]").forEach((img) => met.has(img) || sight.observe(img));
watch(document);

// Renders thumbnails in the browser for formats that the box cannot decode. The browser draws the
// image, or an early frame of the video, and uploads the result. If the browser cannot decode the
// file either, the placeholder icon stays.
const maxSidePixels = 1600;
const eventTimeoutMs = 20000;

const waitForEvent = (target, name) => new Promise((resolve, reject) => {
  target.addEventListener(name, resolve, { once: true });
  target.addEventListener("error", reject, { once: true });
  setTimeout(reject, eventTimeoutMs);
});

const encodeJPEG = (source, width, height) => new Promise((resolve, reject) => {
  if (!width || !height) return reject(new Error("no picture"));
  const scale = Math.min(1, maxSidePixels / Math.max(width, height));
  const canvas = Object.assign(document.createElement("canvas"), { width: Math.ceil(width * scale), height: Math.ceil(height * scale) });
  canvas.getContext("2d").drawImage(source, 0, 0, canvas.width, canvas.height);
  canvas.toBlob((blob) => blob ? resolve(blob) : reject(new Error("no picture")), "image/jpeg", 0.85);
});

const videoThumbnail = async (source) => {
  const src = source instanceof Blob ? URL.createObjectURL(source) : source;
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true, preload: "metadata", src });
  try {
    await waitForEvent(video, "loadedmetadata");
    video.currentTime = Math.min(0.1, video.duration / 2);
    await waitForEvent(video, "seeked");
    return await encodeJPEG(video, video.videoWidth, video.videoHeight);
  } finally {
    video.removeAttribute("src");
    video.load(); // releases the network connection
    if (src !== source) URL.revokeObjectURL(src);
  }
};

const imageThumbnail = async (source) => {
  const picture = await createImageBitmap(source instanceof Blob ? source : await (await fetch(source)).blob());
  return encodeJPEG(picture, picture.width, picture.height).finally(() => picture.close());
};

// uploadThumbnail renders a thumbnail of source, which is a Blob or a URL, and uploads it. It
// returns true if the box accepted the thumbnail.
export const uploadThumbnail = async (source, isVideo, uploadURL) => {
  try {
    const body = await (isVideo ? videoThumbnail : imageThumbnail)(source);
    return (await fetch(uploadURL, { method: "POST", body, headers: { "Content-Type": "application/octet-stream" } })).ok;
  } catch {
    return false;
  }
};

// pollForThumbnail reloads an image until the box has replaced the photo's small embedded preview
// with a proper thumbnail. It gives up after five attempts.
const pollForThumbnail = async (img) => {
  const src = img.src;
  for (let n = 1; n <= 5; n++) {
    await new Promise((resolve) => setTimeout(resolve, 1000 * 2 ** n));
    if (img.naturalHeight > 240) return;
    if (img.complete) img.src = `${src}&again=${n}`;
  }
};

// Thumbnails are rendered one at a time, as their images scroll into view.
const handled = new WeakSet();
let renderQueue = Promise.resolve();
const visibilityObserver = new IntersectionObserver((entries) => {
  for (const { target: img } of entries.filter((entry) => entry.isIntersecting)) {
    visibilityObserver.unobserve(img);
    handled.add(img);
    if (!img.dataset.draw) pollForThumbnail(img);
    else renderQueue = renderQueue.then(async () => {
      if (await uploadThumbnail(img.dataset.draw, "film" in img.dataset, img.src)) img.src += "&drawn";
    });
  }
});
export const watchThumbnails = (root) => root.querySelectorAll("img[data-draw], img[data-waits]").forEach((img) => handled.has(img) || visibilityObserver.observe(img));
watchThumbnails(document);

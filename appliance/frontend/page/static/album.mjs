// The page of one album. It enables multiple selection, and renders missing thumbnails for photos
// that other users add while the page is open.
import { watchThumbnails } from "./draw.mjs";
import "./choose.mjs";

document.addEventListener("mended", (event) => watchThumbnails(event.target));

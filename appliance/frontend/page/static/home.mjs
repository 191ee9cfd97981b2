// The home page. The button of the first getting-started step opens the photo picker directly.
// Without JavaScript, it links to the photos page.
import { watchThumbnails } from "./draw.mjs";

document.addEventListener("click", (event) => {
  if (!event.target.closest("a[data-add]")) return;
  event.preventDefault();
  document.querySelector("form.add button.files").click();
}, true);

document.addEventListener("mended", (event) => watchThumbnails(event.target));

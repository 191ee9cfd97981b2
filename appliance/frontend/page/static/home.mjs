// Home. The first egg's button chooses photos at once; without scripts it leads to their page.
import { watch } from "./draw.mjs";

document.addEventListener("click", (event) => {
  if (!event.target.closest("a[data-add]")) return;
  event.preventDefault();
  document.querySelector("form.add button.files").click();
}, true);

document.addEventListener("mended", (event) => watch(event.target));

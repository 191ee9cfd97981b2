// Dragging rows onto a folder, the right-click menu, and "Select all". The listeners are on the
// document, because the list can be replaced while the page is open. Files from the desktop are left
// to upload.mjs.
import "./dialog.mjs";
import { openMenuAt } from "./menu.mjs";

export { canShow, show, submit } from "./browse.mjs";

// findDropFolder returns the folder row or breadcrumb under the pointer with the URL of its
// listing, or null.
export const findDropFolder = (event) => {
  const element = event.target.closest?.("li[data-drop], .crumbs a[href^='/files']");
  if (!element) return null;
  const url = element.dataset.key ?? element.pathname;
  const panel = document.querySelector(".sending") ?? document.getElementById("sending").content.firstElementChild; // an upload moves it out of its template
  const login = panel.dataset.who;
  return { element, url: url === "/files" ? `/files/${encodeURIComponent(login)}` : url };
};

export const highlightDropFolder = (folder) => {
  document.querySelector(".drop-target")?.classList.remove("drop-target");
  folder?.element.classList.add("drop-target");
};

let draggedNames = [];
const checkboxes = () => [...document.querySelectorAll(":is(.picking, .selecting) input[type=checkbox]")];
const currentFolderURL = () => document.querySelector("[data-files]").dataset.files;

// allowedFolder returns the folder under the pointer if the dragged rows can be moved to it.
const allowedFolder = (event) => {
  const folder = draggedNames.length ? findDropFolder(event) : null;
  return folder && folder.url !== currentFolderURL() && !draggedNames.includes(folder.element.dataset.name) ? folder : null;
};

document.addEventListener("dragstart", (event) => {
  const row = event.target.closest?.("li[data-name]");
  if (!row || event.target.closest(".menu")) return;
  const checked = checkboxes().filter((box) => box.checked).map((box) => box.value);
  draggedNames = checked.includes(row.dataset.name) ? checked : [row.dataset.name];
  event.dataTransfer.setData("application/x-redhen-rows", "rows"); // Firefox starts no drag without data
});
document.addEventListener("dragend", () => {
  draggedNames = [];
  highlightDropFolder(null);
});
const offerDrop = (event) => {
  if (!draggedNames.length) return;
  const folder = allowedFolder(event);
  highlightDropFolder(folder);
  if (folder) event.preventDefault();
};
document.addEventListener("dragenter", offerDrop);
document.addEventListener("dragover", offerDrop);
document.addEventListener("drop", (event) => {
  const folder = allowedFolder(event);
  if (!folder) return;
  event.preventDefault();
  const [, , into, ...path] = folder.url.split("/").map(decodeURIComponent);
  const form = Object.assign(document.createElement("form"), { method: "post", action: `${currentFolderURL()}?do=several` });
  for (const [name, value] of Object.entries({ what: "move", ask: "yes", picks: draggedNames.join("/"), into, to: `/${path.join("/")}` })) {
    form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  }
  draggedNames = [];
  document.querySelector("main").append(form);
  form.requestSubmit();
});

// A touch screen shows no tooltips, so the selection bar repeats the tooltip of a single selected tile.
const showSelectedDetails = () => {
  const line = document.querySelector(".selected-details");
  const checked = checkboxes().filter((box) => box.checked);
  if (line) line.textContent = checked.length === 1 ? checked[0].labels[0].title : "";
};
document.addEventListener("change", showSelectedDetails);
window.addEventListener("pageshow", showSelectedDetails); // going back restores the selection

document.addEventListener("click", ({ target }) => {
  if (target.closest(".menu a:is([href$='#versions'], [download], [data-download]), .menu .upload.simple button")) target.closest(".menu").open = false;
  if (!target.closest(".select-all")) return;
  const on = checkboxes().some((box) => !box.checked);
  checkboxes().forEach((box) => { box.checked = on; });
  showSelectedDetails();
});

// A right-click or the menu key opens the menu of a row. Shift and a right-click still open the
// browser's menu, and so does a long touch, which also starts a drag.
const rowMenuOf = (target) => target.matches("input") ? null : target.closest("ul.files > li")?.querySelector(".menu");
document.addEventListener("contextmenu", (event) => {
  const menu = rowMenuOf(event.target);
  if (!menu || event.pointerType === "touch" || event.button === 2 && event.shiftKey) return;
  event.preventDefault();
  // Windows also sends this event when the menu key is released, by which time the menu has the focus.
  if (!menu.lastElementChild.contains(event.target)) openMenuAt(menu, event.clientX, event.clientY);
});
document.addEventListener("keydown", (event) => {
  const isMenuKey = event.key === "ContextMenu" || event.key === "F10" && event.shiftKey;
  const menu = isMenuKey && rowMenuOf(event.target);
  if (!menu || menu.open) return;
  event.preventDefault();
  const { left, bottom } = event.target.getBoundingClientRect();
  openMenuAt(menu, left, bottom);
});

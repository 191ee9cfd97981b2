// Choosing several photos: while it lasts, each is a box to tick.
const gallery = document.querySelector(".gallery");
const begin = document.querySelector("button.choose");
const bar = document.querySelector("form.chosen");
const links = () => [...gallery.querySelectorAll(".shots a")];
const ticked = () => links().filter((a) => a.getAttribute("aria-checked") === "true");
const choosing = () => gallery.classList.contains("choosing");
let sending = () => {};
let last; // that was ticked: with the shift key all from there on are

// onSend has fn called before the page is left with what was chosen.
export const onSend = (fn) => { sending = fn; };

// mark makes the photos of the page boxes, or links again, and says how many are ticked.
export const mark = () => {
  for (const a of links()) {
    if (choosing() === a.hasAttribute("role")) continue;
    for (const [name, value] of [["role", "checkbox"], ["aria-checked", "false"]]) choosing() ? a.setAttribute(name, value) : a.removeAttribute(name);
  }
  const n = ticked().length;
  const many = n > Number(bar.dataset.most);
  bar.querySelector("p").textContent = many ? bar.dataset.many : n ? bar.dataset.some.replace("{count}", n) : bar.dataset.none;
  bar.querySelectorAll(".deed").forEach((button) => { button.disabled = !n || many; });
};

const choose = (on) => {
  gallery.classList.toggle("choosing", on);
  begin.setAttribute("aria-pressed", on);
  bar.hidden = !on;
  last = undefined;
  mark();
};

const tick = (event) => {
  const a = event.target.closest(".shots a");
  if (!a || !choosing()) return;
  event.preventDefault();
  const on = a.getAttribute("aria-checked") !== "true";
  const all = links();
  const ends = [all.indexOf(a), all.indexOf(event.shiftKey && last ? last : a)];
  all.slice(Math.min(...ends), Math.max(...ends) + 1).forEach((one) => one.setAttribute("aria-checked", on));
  last = a;
  mark();
  document.getElementById("status").textContent = bar.querySelector("p").textContent;
};

if (begin && bar) {
  begin.hidden = false;
  begin.addEventListener("click", () => choose(!choosing()));
  bar.querySelector(".round").addEventListener("click", () => {
    choose(false);
    begin.focus({ preventScroll: true });
  });
  gallery.addEventListener("click", tick);
  gallery.addEventListener("keydown", (event) => event.key === " " && tick(event));
  addEventListener("keydown", (event) => event.key === "Escape" && choose(false));
  gallery.addEventListener("contextmenu", (event) => { // a finger that rests on a photo
    if (event.pointerType !== "touch" || choosing() || !event.target.closest(".shots a")) return;
    choose(true);
    tick(event);
  });
  bar.addEventListener("submit", (event) => {
    if (!event.submitter?.matches("[data-download]")) sending();
    bar.querySelectorAll("input").forEach((input) => input.remove());
    const add = (name, value) => bar.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
    add("back", location.pathname + location.search);
    ticked().forEach((a) => add("pick", decodeURIComponent(a.pathname).replace(/^\/photo\/[^/]+/, "")));
  });
}

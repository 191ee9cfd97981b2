// One photo on the whole screen. The next takes its place in the page and in the browser's
// history, so that one step back leads to where all of them are.
import { put } from "./visit.mjs";

const main = document.querySelector("main");
const part = (name) => main.querySelector(`.stage ${name}`);
const calm = matchMedia("(prefers-reduced-motion: reduce)");
const opened = main.querySelector(".stage").dataset.id;

const read = async (...request) => {
  const answer = await fetch(...request);
  return { url: answer.url, page: new DOMParser().parseFromString(await answer.text(), "text/html") };
};
let ahead = new Map(); // the pages of the neighbours, by address

const playMoment = (aloud) => {
  const video = part(".moment") ?? Object.assign(document.createElement("video"), { className: "moment", playsInline: true, src: part(".live").href });
  video.ariaHidden = "true";
  video.onplaying = () => video.classList.toggle("plays", video.videoWidth > 0);
  video.onended = () => video.classList.remove("plays");
  video.muted = !aloud;
  video.currentTime = 0;
  part(".view").append(video);
  const sorry = part(".sorry");
  video.play().then(() => video.videoWidth, () => 0).then((width) => { sorry.hidden = !aloud || width > 0; });
};

const onBroken = (img, fn) => {
  if (img.complete && !img.naturalWidth) fn();
  else img.onerror = fn;
};

// prepare fetches the neighbours and lays their pictures beside this one.
const prepare = () => {
  const stage = main.querySelector(".stage");
  put("seen", { id: stage.dataset.id, back: part(".back").href, moved: stage.dataset.id !== opened });
  const blank = part(".blank");
  if (blank) onBroken(part(".view img:last-of-type"), () => { blank.hidden = false; });
  const known = ahead;
  ahead = new Map();
  for (const a of stage.querySelectorAll(".turn")) {
    ahead.set(a.href, known.get(a.href) ?? read(a.href).catch(() => {}));
    const img = Object.assign(new Image(), { className: a.rel === "next" ? "after" : "before", alt: "", fetchPriority: "low", src: a.dataset.picture });
    part(".view").append(img);
  }
  const film = part("video[controls]");
  if (film) {
    const sorry = part(".sorry");
    const judge = () => { sorry.hidden = !film.error && (film.readyState === 0 || film.videoWidth > 0); };
    film.onerror = film.onloadedmetadata = judge;
    judge();
  }
  if (part(".live") && !calm.matches) playMoment(false);
};

const show = async ({ url, page }) => {
  const fresh = page.querySelector(".stage");
  if (!fresh) return location.replace(url);
  const stage = document.importNode(fresh, true);
  stage.querySelector("video[controls]")?.load();
  await Promise.race([stage.querySelector(".view img:last-of-type")?.decode().catch(() => {}), new Promise((resolve) => setTimeout(resolve, 80))]);
  const focus = [".talk textarea", ".turn[rel=next]", ".turn[rel=prev]", ".back", ".like button", ".menu > summary"].find((name) => part(name) === document.activeElement);
  main.querySelector(".note")?.remove();
  main.querySelector(".stage").replaceWith(...[page.querySelector(".note"), stage].filter(Boolean));
  if (focus) (part(focus) ?? part(".back")).focus();
  document.title = page.title;
  document.getElementById("status").textContent = (main.querySelector(".note strong") ?? part("h1")).textContent;
  history.replaceState(null, "", url);
  prepare();
};

const glide = (to) => new Promise((resolve) => {
  part(".view").classList.add("gliding");
  part(".view").style.translate = to;
  setTimeout(resolve, calm.matches ? 0 : 200);
});

// Turns wait for each other, so that none is lost and none overtakes.
let turning = Promise.resolve();
let waiting = 0;
const turn = (rel, swiped) => {
  if (waiting > 2) return;
  waiting++;
  turning = turning.then(async () => {
    const a = part(`.turn[rel=${rel}]`);
    if (!a) return glide("0");
    if (swiped) await glide(rel === "next" ? "calc(-100% - 1rem)" : "calc(100% + 1rem)");
    const next = await ahead.get(a.href);
    return next ? show(next) : location.replace(a.href);
  }).catch(() => location.reload()).finally(() => waiting--);
};

const leave = () => {
  const from = document.referrer.startsWith(`${location.origin}/`) ? new URL(document.referrer).pathname : "";
  if (history.length > 1 && /^\/(photos.*|albums\/[^/]*|files\/.*)?$/.test(from)) history.back();
  else location.href = part(".back").href;
};

main.addEventListener("click", (event) => {
  if (event.button || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (event.target.matches(".view img") && !part(".menu[open]")) main.classList.toggle("bare");
  const a = event.target.closest(".turn, .back, .live");
  if (!a) return;
  event.preventDefault();
  if (a.matches(".turn")) part(".menu[open]") || turn(a.rel);
  else if (a.matches(".live")) playMoment(true);
  else leave();
});

addEventListener("keydown", (event) => {
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  const menu = part(".menu[open]");
  if (event.key === "Escape" && menu) {
    menu.open = false;
    menu.firstElementChild.focus();
  } else if (event.key === "Escape") leave();
  else if (menu || event.target.matches("video")) return;
  else if (event.key === "ArrowLeft") turn("prev");
  else if (event.key === "ArrowRight") turn("next");
});

// The photo follows the finger: sideways to its neighbours, down and away. One that is enlarged is moved instead.
let drag = null;
main.addEventListener("touchstart", ({ touches, target }) => {
  const onControls = target.matches("video") && touches[0].clientY > innerHeight - 110;
  const free = touches.length === 1 && visualViewport.scale < 1.05 && !waiting && !onControls && target.closest(".view, .turn") && !part(".menu[open]");
  if (drag) glide("0");
  drag = free ? { x: touches[0].clientX, y: touches[0].clientY, dx: 0, dy: 0 } : null;
}, { passive: true });
main.addEventListener("touchmove", ({ touches }) => {
  if (!drag) return;
  drag.dx = touches[0].clientX - drag.x;
  drag.dy = touches[0].clientY - drag.y;
  if (Math.hypot(drag.dx, drag.dy) > 10) drag.way ??= Math.abs(drag.dx) > Math.abs(drag.dy) ? "side" : "down";
  if (!drag.way) return;
  const end = !part(`.turn[rel=${drag.dx < 0 ? "next" : "prev"}]`);
  part(".view").classList.remove("gliding");
  part(".view").style.translate = drag.way === "side" ? `${drag.dx / (end ? 4 : 1)}px` : `0 ${Math.max(0, drag.dy)}px`;
}, { passive: true });
const drop = (event) => {
  const { way, dx, dy } = event.type === "touchend" && drag || {};
  if (way === "side" && Math.abs(dx) > 50) turn(dx < 0 ? "next" : "prev", true);
  else if (way === "down" && dy > 120) leave();
  else if (drag) glide("0");
  drag = null;
};
main.addEventListener("touchend", drop);
main.addEventListener("touchcancel", drop);
addEventListener("pageshow", (event) => event.persisted && glide("0").then(() => location.reload()));

// Forms are answered in place, too. A heart shows at once.
main.addEventListener("submit", (event) => {
  const form = event.target;
  put("changed", true);
  if (form.dataset.plain || form.querySelector(".remove") && !part(".turn")) return; // the last one leads to another page
  event.preventDefault();
  const body = new URLSearchParams(new FormData(form));
  const heart = form.matches(".like") && form.querySelector("button");
  if (heart) {
    heart.setAttribute("aria-pressed", form.elements.on.value === "yes");
    form.elements.on.value = form.elements.on.value === "yes" ? "no" : "yes";
  }
  turning = turning.then(async () => {
    const answer = await read(form.action, { method: "POST", body });
    if (heart && answer.page.querySelector(".stage") && !answer.page.querySelector(".note")) return;
    if (answer.url === form.action) throw new Error("refused");
    ahead.clear();
    await show(answer);
  }).catch(() => { // the browser asks, and shows what is in the way
    if (heart) form.elements.on.value = body.get("on");
    form.dataset.plain = "yes";
    form.requestSubmit();
  });
});

prepare();

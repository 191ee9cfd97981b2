// The page of all photos: more of them on scrolling, and the same place after a look at one.
import { watch } from "./draw.mjs";
import { mark, onSend } from "./choose.mjs";
import { put, take } from "./visit.mjs";

const months = document.querySelector(".months");
const years = document.querySelector(".when > ul");
const tiles = () => [...months?.querySelectorAll("li") ?? []];
const link = (rel) => document.querySelector(`.onward a[rel=${rel}]`);

// Each photo knows the address of a page that has it.
const pages = new WeakMap();
const here = new URL(location.href);
here.searchParams.delete("m");
here.hash = "";
tiles().forEach((tile) => pages.set(tile, here.href));

const append = (fresh) => {
  const last = months.lastElementChild;
  if (fresh[0]?.dataset.month === last.dataset.month) last.lastElementChild.append(...fresh.shift().lastElementChild.children);
  months.append(...fresh);
};

// Rows that are in sight stay as they are, and where they are.
const prepend = (fresh) => {
  const first = months.firstElementChild;
  const anchor = first.querySelector("li");
  const top = anchor.getBoundingClientRect().top;
  if (fresh.at(-1)?.dataset.month === first.dataset.month) first.firstElementChild.after(fresh.pop().lastElementChild);
  months.prepend(...fresh);
  scrollBy(0, anchor.getBoundingClientRect().top - top);
};

const more = async (a) => {
  near.unobserve(a);
  const answer = await fetch(a.href).catch(() => {});
  const page = answer?.ok && new DOMParser().parseFromString(await answer.text().catch(() => ""), "text/html");
  if (!page?.querySelector?.(".months")) return setTimeout(() => near.observe(a), 5000); // the link still leads there
  for (const tile of page.querySelectorAll(".months li")) {
    if (document.getElementById(tile.id)) tile.remove();
    pages.set(tile, a.href);
  }
  const next = page.querySelector(`.onward a[rel=${a.rel}]`);
  (a.rel === "next" ? append : prepend)([...page.querySelectorAll(".month")].filter((month) => month.querySelector("li")));
  watch(months);
  mark();
  if (!next) return a.parentElement.remove();
  a.href = next.getAttribute("href");
  near.observe(a);
};
const near = new IntersectionObserver((entries) => entries.forEach((entry) => entry.isIntersecting && more(entry.target)), { rootMargin: "1500px" });

// A place is some photos, and how far below the top of the screen each is: the first may be gone.
const inSight = () => tiles().filter((tile) => {
  const { top, bottom } = tile.getBoundingClientRect();
  return bottom > 60 && top < innerHeight;
});
const remember = (list) => {
  if (!list.length) return [];
  const place = scrollY ? list.map((tile) => [tile.id, tile.getBoundingClientRect().top]) : [];
  history.replaceState({ place }, "", pages.get(list[0]));
  return place;
};
const goTo = (place) => {
  const [id, top] = place?.find(([id]) => document.getElementById(id)) ?? [];
  if (id) scrollBy(0, document.getElementById(id).getBoundingClientRect().top - top);
  return Boolean(id);
};

const markYear = (tile) => {
  const year = tile?.closest(".month").dataset.month.slice(0, 4);
  for (const a of years?.querySelectorAll(":scope > li > a") ?? []) {
    if (a.textContent !== year) a.removeAttribute("aria-current");
    else if (!a.ariaCurrent) {
      a.setAttribute("aria-current", "true");
      years.scrollTo({ left: a.offsetLeft - 60, top: a.offsetTop - years.clientHeight / 2 });
    }
  }
};

// Whoever went on from photo to photo comes back to the last one.
const showSeen = () => {
  const seen = take("seen");
  const tile = seen && document.getElementById(seen.id);
  if (seen?.moved && !tile) return location.replace(seen.back);
  if (tile && !inSight().includes(tile)) tile.scrollIntoView({ block: "center" });
  tile?.firstElementChild.focus({ preventScroll: true });
};

const toast = (note) => {
  note?.classList.add("toast");
  setTimeout(() => addEventListener("scroll", () => note?.remove(), { once: true }), 10000);
};

const arrive = () => {
  const sent = take("place");
  const back = performance.getEntriesByType("navigation")[0]?.type !== "navigate";
  if (sent?.length) toast(document.querySelector(".note"));
  const placed = goTo(sent ?? history.state?.place);
  take("changed");
  if (back) showSeen();
  else take("seen");
  if (link("next")) near.observe(link("next"));
  if (link("prev") && (placed || location.hash)) near.observe(link("prev"));
};

if (months) {
  history.scrollRestoration = "manual";
  document.documentElement.style.overflowAnchor = "none";
  const asked = years?.querySelector("ul [aria-current]:not(.when > ul > li > a)") ?? years?.querySelector("[aria-current]");
  if (asked) years.scrollLeft = asked.offsetLeft - years.clientWidth / 2;
  arrive();
  let still;
  addEventListener("scroll", () => {
    clearTimeout(still);
    still = setTimeout(() => {
      const list = inSight();
      remember(list);
      markYear(list[0]);
    }, 200);
  }, { passive: true });
  months.addEventListener("click", (event) => {
    const tile = event.target.closest("li");
    clearTimeout(still);
    if (tile) remember([tile, ...inSight()]);
  });
  onSend(() => put("place", remember(inSight())));
  addEventListener("pageshow", (event) => {
    if (!event.persisted) return;
    if (take("changed")) return location.reload();
    goTo(history.state?.place);
    showSeen();
  });
}

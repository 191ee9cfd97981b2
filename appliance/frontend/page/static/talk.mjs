// The hearts and comments of the photo on the screen, as friends give them.
import { mend } from "./mend.mjs";

const tags = new WeakMap();

const look = async () => {
  const talk = document.querySelector("[data-talk]");
  if (!talk || document.hidden) return;
  const answer = await fetch(talk.dataset.talk, { headers: { Accept: "text/html", "If-None-Match": tags.get(talk) ?? "" }, redirect: "manual", signal: AbortSignal.timeout?.(8000) });
  if (answer.status !== 200) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  tags.set(talk, answer.headers.get("ETag"));
  for (const part of talk.querySelectorAll("[data-part]")) mend(part, fresh.querySelector(`[data-part=${part.dataset.part}]`).innerHTML);
};

const again = () => setTimeout(() => look().catch(() => {}).then(again), 800);
again();

// The latest comment and the form are in sight when they open.
document.addEventListener("toggle", ({ target }) => {
  if (target.matches(".talk[open]")) target.lastElementChild.scrollTop = target.lastElementChild.scrollHeight;
}, true);

document.addEventListener("click", (event) => {
  const talk = event.target.closest(".shut")?.closest(".talk");
  if (!talk) return;
  event.preventDefault();
  talk.open = false;
  talk.firstElementChild.focus();
});

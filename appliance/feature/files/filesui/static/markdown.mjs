// The checkboxes of a Markdown file. A tap shows at once, and is saved without leaving the page.
import { showToast } from "./toast.mjs";

const region = document.querySelector(".markdown");
const saveTimeoutMs = 30000;
// Each checkbox has one request at a time, so that its taps are saved in order. This map holds the state
// that the request saves, or null if the order of the requests is uncertain.
const sentStates = new Map();
let waitingLink = null; // a link that is followed once all taps are saved

const isChecked = (checkbox) => checkbox.name === "uncheck";
const show = (checkbox, state) => {
  checkbox.setAttribute("aria-checked", state);
  checkbox.name = state ? "uncheck" : "check";
};

// send saves the state that a checkbox shows. It returns the reason why that has failed, or "".
const send = async (checkbox) => {
  const body = new URLSearchParams([...new FormData(checkbox.form), [isChecked(checkbox) ? "check" : "uncheck", checkbox.value]]);
  try {
    const options = { method: "POST", body, headers: { Accept: "text/plain" }, keepalive: true, signal: AbortSignal.timeout?.(saveTimeoutMs) };
    const response = await fetch(checkbox.form.action, options);
    if (response.status === 204) return "";
    if (response.headers.get("Content-Type")?.startsWith("text/plain")) return await response.text();
  } catch { /* the box is offline */ }
  return region.dataset.failed;
};

// save sends a checkbox until the user stops tapping it, and then shows the last confirmed state.
const save = async (checkbox, confirmedState) => {
  let problem;
  do {
    const state = isChecked(checkbox);
    sentStates.set(checkbox, state);
    problem = await send(checkbox);
    if (!problem) confirmedState = state;
  } while (sentStates.get(checkbox) !== isChecked(checkbox));
  sentStates.delete(checkbox);
  show(checkbox, confirmedState);
  return problem;
};

region.addEventListener("submit", async (event) => {
  event.preventDefault();
  const { target: form, submitter: checkbox } = event;
  const previousState = isChecked(checkbox);
  show(checkbox, !previousState);
  waitingLink = null;
  if (sentStates.has(checkbox)) return;
  form.dataset.extended = "yes"; // suspends the updates, which would undo the tap until it is saved
  const problem = await save(checkbox, previousState);
  if (problem) {
    waitingLink = null;
    showToast(problem, { isError: true });
  }
  if (sentStates.size) return;
  delete form.dataset.extended;
  waitingLink?.click();
  waitingLink = null;
});

// A link waits for the taps, so that the user sees a failure. Phones show no beforeunload prompt.
addEventListener("click", (event) => {
  const link = event.target.closest("a[href]");
  const staysOpen = !link || link.target || event.defaultPrevented;
  const opensNewTab = event.ctrlKey || event.metaKey || event.shiftKey;
  if (!sentStates.size || staysOpen || opensNewTab) return;
  event.preventDefault();
  waitingLink = link;
  showToast(region.dataset.saving);
});

// Only a request that was sent outlives the page, and phones close a hidden page without notice.
const sendWaitingTaps = () => {
  for (const [checkbox, state] of sentStates) {
    if (state === isChecked(checkbox)) continue;
    sentStates.set(checkbox, null);
    send(checkbox);
  }
};
addEventListener("pagehide", sendWaitingTaps);
document.addEventListener("visibilitychange", () => document.hidden && sendWaitingTaps());

// The page follows a file that was renamed or moved, because its heading and links name the old path.
const filePath = () => new URL(region.querySelector("form").action).pathname;
const openedPath = filePath();
const followFile = () => {
  const isInUse = sentStates.size || document.querySelector("dialog[open]");
  if (!isInUse && filePath() !== openedPath) location.replace(filePath());
};
region.addEventListener("mended", followFile);
document.addEventListener("close", followFile, true);

// The checkboxes of a Markdown file. A tap shows at once, and is saved without leaving the page.
import { showToast } from "./toast.mjs";

const region = document.querySelector(".markdown");
const saveTimeoutMs = 30000;
let queue = Promise.resolve(); // taps are saved in order
let pendingCount = 0;

const show = (checkbox, isChecked) => {
  checkbox.setAttribute("aria-checked", isChecked);
  checkbox.name = isChecked ? "uncheck" : "check";
};

// save returns the reason why the change was not saved, or "".
const save = async (url, body) => {
  try {
    const options = { method: "POST", body, headers: { Accept: "text/plain" }, keepalive: true, signal: AbortSignal.timeout?.(saveTimeoutMs) };
    const response = await fetch(url, options);
    if (response.status === 204) return "";
    if (response.headers.get("Content-Type")?.startsWith("text/plain")) return await response.text();
  } catch { /* the box is offline */ }
  return region.dataset.failed;
};

region.addEventListener("submit", (event) => {
  event.preventDefault();
  const { target: form, submitter: checkbox } = event;
  const isChecked = checkbox.name === "check";
  const body = new URLSearchParams([...new FormData(form), [checkbox.name, checkbox.value]]);
  show(checkbox, isChecked);
  pendingCount++;
  form.dataset.extended = "yes"; // suspends the updates, which would undo the tap until it is saved
  queue = queue.then(async () => {
    const problem = await save(form.action, body);
    if (problem) {
      show(checkbox, !isChecked);
      showToast(problem, { isError: true });
    }
    pendingCount--;
    if (!pendingCount) delete form.dataset.extended;
  });
});

addEventListener("beforeunload", (event) => {
  if (pendingCount > 1) event.preventDefault(); // only the request that was sent outlives the page
});

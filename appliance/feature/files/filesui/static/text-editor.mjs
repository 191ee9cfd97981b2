// The editor for text files. It saves without leaving the page, so that no failure loses the text.
const form = document.querySelector("form.text-editor");
const problem = document.getElementById("save-problem");
const text = form.elements.text;
const draftKey = `redhen-text ${form.dataset.draft}`;

// A draft includes the version from which it started, so that saving it overwrites no later change.
const fields = [...form.querySelectorAll("input, textarea")];
const currentDraft = () => JSON.stringify(fields.map((field) => field.value));
// The user may have typed before this script arrived, so the saved text is the one that the box sent.
const savedDraft = problem.childElementCount ? null : JSON.stringify(fields.map((field) => field.defaultValue));
let isLeaving = false;
let isSaving = false;
const hasChanges = () => !isLeaving && currentDraft() !== savedDraft;

// Phones close background tabs without asking, so the tab's session storage has a copy of the draft.
const storeDraft = () => {
  try {
    if (hasChanges()) sessionStorage.setItem(draftKey, currentDraft());
    else sessionStorage.removeItem(draftKey);
  } catch { /* the storage is blocked or full, so only the page has the text */ }
};
const restoreDraft = () => {
  try {
    const values = JSON.parse(sessionStorage.getItem(draftKey));
    const isSameKind = values && Boolean(values[0]) === Boolean(form.elements.node.value); // a new file has no ID
    if (!isSameKind || savedDraft === null) return;
    fields.forEach((field, i) => { field.value = values[i] ?? ""; }); // older releases stored fewer fields
    document.getElementById("draft-restored").hidden = !hasChanges();
  } catch { /* the storage is blocked */ }
};
restoreDraft();
document.addEventListener("visibilitychange", storeDraft);
addEventListener("pagehide", storeDraft);

const discardDraft = () => {
  isLeaving = true;
  storeDraft();
};
form.addEventListener("input", () => { isLeaving = false; });

const showProblem = (...nodes) => {
  problem.replaceChildren(...nodes);
  problem.scrollIntoView({ block: "center" });
};
const showMessage = (message) => showProblem(Object.assign(document.createElement("p"), { className: "note bad", textContent: message }));

// A text may be saved although no confirmation arrives. The next attempt therefore includes it, so that
// the box does not merge a correction with the text that it corrects.
const maxAttempts = 5;
const recordAttempt = () => {
  const { attempts, "base-text": baseText } = form.elements;
  if (!attempts) return; // the file is new
  const texts = [...new Set([text.value, ...JSON.parse(attempts.value || "[]")])];
  // The box accepts seven times the size of a file, and the next text can take three of them.
  const room = 4 * Number(form.dataset.most) - 3 * baseText.value.length - 10000;
  texts.splice(maxAttempts);
  while (texts.length && new Blob([JSON.stringify(texts)]).size > room) texts.pop();
  attempts.value = JSON.stringify(texts);
};

// The box answers with a redirect to the saved file, or else with the editor and what went wrong.
const save = async (submitter) => {
  const body = new FormData(form);
  if (submitter?.name) body.append(submitter.name, submitter.value);
  recordAttempt();
  storeDraft();
  const response = await fetch(form.action, { method: "POST", body, headers: { Accept: "text/html" }, signal: AbortSignal.timeout?.(60000) });
  if (response.redirected && new URL(response.url).pathname.startsWith("/files/")) {
    discardDraft();
    location.replace(response.url);
    return;
  }
  const answer = new DOMParser().parseFromString(await response.text(), "text/html").getElementById("save-problem");
  if (answer) showProblem(...answer.childNodes);
  else showMessage(form.dataset.offline);
};

// Nothing can be typed during a save, because the page is about to be left.
const setSaving = (on) => {
  isSaving = on;
  form.setAttribute("aria-busy", on);
  fields.forEach((field) => { field.readOnly = on; });
};
form.addEventListener("submit", async (event) => {
  event.preventDefault();
  if (isSaving) return;
  if (text.value.length > Number(form.dataset.most)) {
    showMessage(form.dataset.large);
    return;
  }
  problem.replaceChildren();
  setSaving(true);
  await save(event.submitter).catch(() => showMessage(form.dataset.offline));
  if (!isLeaving) setSaving(false);
});

document.addEventListener("keydown", (event) => {
  if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  form.requestSubmit();
});

// Phones do not show the beforeunload prompt, so links ask by themselves.
document.addEventListener("click", (event) => {
  const link = event.target.closest("a[href]");
  const staysOpen = !link || link.target || link.getAttribute("href").startsWith("#") || event.ctrlKey || event.metaKey || event.shiftKey;
  if (staysOpen || !hasChanges()) return;
  if (confirm(form.dataset.leave)) discardDraft();
  else event.preventDefault();
}, true);
addEventListener("beforeunload", (event) => {
  if (hasChanges()) event.preventDefault();
});

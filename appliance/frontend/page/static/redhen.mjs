// Progressive enhancements for all pages. Every page also works without this script.
import "./menu.mjs";

// A gift card's QR code carries the setup code in the URL fragment. The code is kept for this tab,
// because the form that asks for it appears only when the box has joined its circle.
try {
  const [, scannedCode] = location.hash.match(/^#code=([A-Z0-9-]+)$/) ?? [];
  if (scannedCode) {
    history.replaceState(null, "", location.pathname + location.search);
    sessionStorage.setItem("setup-code", scannedCode);
  }
  for (const input of document.querySelectorAll('input[name="code"]')) input.value ||= sessionStorage.getItem("setup-code") ?? "";
} catch { /* the browser blocks storage, so the user types the code */ }

// The gift form sends the giver's time zone.
for (const input of document.querySelectorAll("input[data-own-zone]")) input.value = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";

// On a box that is already in a circle, pass the ticket on in the links to the page that needs it.
if (location.hash.length > 20) {
  for (const link of document.querySelectorAll("a[data-ticket]")) {
    link.search = location.search;
    link.hash = location.hash;
  }
  for (const form of document.querySelectorAll('form[action="/login"]')) form.setAttribute("action", `/login${location.hash}`); // keep the ticket across a login
}

// Replace the history entry of a form's response, so that going back shows the form instead of
// asking to resubmit it.
if ("sent" in document.body.dataset) history.replaceState(null, "", document.referrer.startsWith(`${location.origin}/`) ? document.referrer : location.href);

// Focus the field that failed validation and scroll to it. Phones ignore the autofocus attribute.
const invalidField = document.querySelector("[autofocus]");
if (invalidField && !location.hash) {
  for (let ancestor = invalidField; (ancestor = ancestor.parentElement?.closest("details"));) ancestor.open = true;
  invalidField.focus({ preventScroll: true });
  invalidField.scrollIntoView({ block: "center" });
}

// The status element is the live region for screen readers, which announces changes to the page. It
// also becomes visible to explain a delay, so that nobody waits longer than responseTimeoutMs
// without a message.
const responseTimeoutMs = 8000;
const status = document.getElementById("status");
const announce = (text, why = "") => {
  status.dataset.why = why;
  status.className = why ? "waits" : "hidden";
  if (status.textContent !== text) status.textContent = text;
};

// Keep the regions marked data-live up to date. This uses short polls instead of long-lived
// requests, because all tabs of a browser share six connections to a box. A hidden tab does not
// poll, and polls as soon as it is visible again.
const keepUpToDate = (region) => {
  const currentSummary = () => region.querySelector("[data-said]")?.textContent.trim() ?? "";
  let lastSummary = currentSummary();
  let etag = "";
  let unansweredSince = 0; // start time of the first unanswered poll, or 0
  let pollTimer;
  const poll = async () => {
    clearTimeout(pollTimer);
    if (!region.isConnected) return;
    pollTimer = setTimeout(poll, responseTimeoutMs); // in case the response never arrives
    if (document.hidden || region.querySelector("[data-extended]")) return;
    unansweredSince ||= Date.now();
    try {
      const response = await fetch(region.dataset.live, { headers: { Accept: "text/html", "If-None-Match": etag }, redirect: "manual", signal: AbortSignal.timeout?.(responseTimeoutMs) });
      // The page has moved, or the user was logged out. A reload would discard typed text, or the
      // response to the very form that has moved the page.
      if (response.type === "opaqueredirect" && !isSubmitting && !document.activeElement?.matches("input, textarea")) return location.reload();
      if (response.status === 200) {
        const html = await response.text();
        const { patchDOM } = "mend" in region.dataset ? await import("./mend.mjs") : {};
        const inUse = region.closest(".choosing") || region.querySelector("[data-extended]") || !patchDOM && (region.querySelector("details[open]") || region.contains(document.activeElement));
        etag = inUse ? "" : response.headers.get("ETag");
        if (patchDOM && !inUse) patchDOM(region, html);
        else if (!inUse) region.innerHTML = html;
        if (currentSummary() !== lastSummary) announce(lastSummary = currentSummary());
      }
      unansweredSince = 0;
      if (status.dataset.why === "silent") announce("");
    } catch { // the box is offline or busy
      if (unansweredSince && Date.now() - unansweredSince >= responseTimeoutMs) announce(status.dataset.silent, "silent");
    }
    clearTimeout(pollTimer);
    // Changes by other users appear within two seconds.
    pollTimer = setTimeout(poll, "often" in region.dataset ? 800 : 2000);
  };
  document.addEventListener("visibilitychange", () => {
    unansweredSince = 0; // time spent hidden does not count as waiting
    if (!document.hidden) poll();
  });
  addEventListener("pageshow", (event) => event.persisted && poll());
  pollTimer = setTimeout(poll, 1000);
};
document.querySelectorAll("[data-live]").forEach(keepUpToDate);
document.addEventListener("contentreplaced", () => { // see browse.mjs
  endSubmit();
  document.querySelectorAll("main [data-live]").forEach(keepUpToDate);
});

// Show a message if the response to a form is slow. Forms that download a file are exempt.
let slowSubmitTimer;
let isSubmitting = false;
const endSubmit = () => {
  clearTimeout(slowSubmitTimer);
  isSubmitting = false;
};
document.addEventListener("submit", (event) => {
  if (event.defaultPrevented || event.target.matches("[data-download]") || event.submitter?.matches("[data-download]")) return;
  isSubmitting = true;
  slowSubmitTimer = setTimeout(() => announce(status.dataset.slow, "slow"), responseTimeoutMs);
});
addEventListener("pageshow", (event) => { // the page may be restored from the back/forward cache
  if (!event.persisted) return;
  endSubmit();
  announce("");
});

// Add buttons that copy a text. They use execCommand, because the Clipboard API is not available
// over plain HTTP.
for (const container of document.querySelectorAll("[data-copy]")) {
  const text = container.querySelector("textarea, .mono");
  const button = document.createElement("button");
  button.type = "button";
  button.className = container.matches(".main") ? "" : "quiet";
  button.textContent = container.dataset.copy;
  button.addEventListener("click", () => {
    if (text.select) text.select();
    else getSelection().selectAllChildren(text);
    if (document.execCommand("copy")) import("./toast.mjs").then((toast) => toast.showToast(container.dataset.copied));
  });
  container.append(button);
}

// Only a page that has a toast loads its script.
const startToast = () => document.querySelector(".toast") && import("./toast.mjs").then((toast) => toast.startToast());
startToast();
document.addEventListener("contentreplaced", startToast);

// Cancel closes the question before an action that cannot be undone.
document.addEventListener("click", ({ target }) => {
  const question = target.closest(".cancel")?.closest("details.confirm");
  if (!question) return;
  question.open = false;
  question.firstElementChild.focus();
});

// Scroll a question or a calendar event fully into view when it opens.
document.addEventListener("toggle", ({ target }) => {
  if (target.matches("details:is(.confirm, .event)[open]")) target.lastElementChild.scrollIntoView({ block: "nearest" });
}, true);

// Typing replaces a suggested title.
document.getElementById("f-title")?.addEventListener("click", ({ target }) => target.value === target.defaultValue && target.select(), { once: true });

// Follow a link once the box has restarted. A separate script could not be loaded from a stopped box.
const afterRestartLink = document.querySelector("[data-back]");
const loadedAt = Date.now();
let wasOffline = false;
const pollHealth = async () => {
  const response = await fetch("/healthz", { signal: AbortSignal.timeout(responseTimeoutMs) }).catch(() => {});
  if (response?.ok && (wasOffline || Date.now() - loadedAt > 60000)) return location.replace(afterRestartLink.href);
  wasOffline ||= !response?.ok;
  setTimeout(pollHealth, 1000);
};
if (afterRestartLink) pollHealth();

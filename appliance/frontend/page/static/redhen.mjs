// What makes the pages nicer. Every page works without it.

// A line from a friend comes in the fragment, which no browser sends anywhere.
const ticket = document.getElementById("f-ticket");
if (ticket && location.hash.length > 20) {
  ticket.value = decodeURIComponent(location.hash.slice(1));
  history.replaceState(null, "", location.pathname + location.search);
  const invite = ticket.closest("details");
  invite.open = false;
  invite.querySelector("summary").textContent = invite.querySelector("summary").dataset.there;
}

// The friend's box says where an invite leads, as far as it is in reach.
const seen = document.querySelector("[data-look]");
const look = async () => {
  const answer = await fetch(seen.dataset.look, { method: "POST", body: new URLSearchParams({ ticket: ticket.value }) }).catch(() => {});
  seen.innerHTML = answer?.status === 200 ? await answer.text() : "";
};
if (seen && ticket) {
  if (ticket.value) look();
  ticket.addEventListener("change", look);
}

// At a box that is in a circle already, it goes on to the one that is meant.
if (location.hash.length > 20) {
  for (const link of document.querySelectorAll("a[data-ticket]")) {
    link.search = location.search;
    link.hash = location.hash;
  }
  for (const form of document.querySelectorAll('form[action="/login"]')) form.setAttribute("action", `/login${location.hash}`); // and outlasts a log-in
}

// Going back to the answer to a form shows the form, and does not ask to send it once more.
if ("sent" in document.body.dataset) history.replaceState(null, "", document.referrer.startsWith(`${location.origin}/`) ? document.referrer : location.href);

// Whoever filled something in wrongly is where it is, also on phones, which focus nothing by
// themselves.
const wrong = document.querySelector("[autofocus]");
if (wrong && !location.hash) {
  for (let up = wrong; (up = up.parentElement?.closest("details"));) up.open = true;
  wrong.focus({ preventScroll: true });
  wrong.scrollIntoView({ block: "center" });
}

// Passwords can be looked at while they are typed. What is sent is a password again: so
// browsers offer to keep it, and do not list it among other texts.
for (const input of document.querySelectorAll("input[data-show]")) {
  const button = document.createElement("button");
  const show = (on) => {
    input.type = on ? "text" : "password";
    button.textContent = on ? input.dataset.hide : input.dataset.show;
    button.setAttribute("aria-label", `${button.textContent}: ${input.labels[0]?.textContent ?? ""}`);
  };
  button.type = "button";
  button.className = "peek";
  button.addEventListener("click", () => show(input.type === "password"));
  input.form?.addEventListener("submit", () => show(false));
  input.autocapitalize = "off";
  input.spellcheck = false;
  show(false);
  input.after(button);
}

// The one line that is read out: what changed on the page; and, for all to see, why
// nothing does: nobody waits for longer than patience without being told.
const patience = 8000;
const status = document.getElementById("status");
const say = (text, why = "") => {
  status.dataset.why = why;
  status.className = why ? "waits" : "hidden";
  if (status.textContent !== text) status.textContent = text;
};

// Pieces of a page that change by themselves. Each look is a short request: a browser has
// six connections to a box for all its tabs, so none is held. A hidden tab does not look,
// and does as soon as it is seen again.
for (const part of document.querySelectorAll("[data-live]")) {
  const said = () => part.querySelector("[data-said]")?.textContent.trim() ?? "";
  let last = said();
  let tag = "";
  let since = 0; // when the first of the looks began that have no answer
  let next;
  const look = async () => {
    clearTimeout(next);
    next = setTimeout(look, patience); // should the answer never come
    if (document.hidden) return;
    since ||= Date.now();
    try {
      const answer = await fetch(part.dataset.live, { headers: { Accept: "text/html", "If-None-Match": tag }, redirect: "manual", signal: AbortSignal.timeout?.(patience) });
      if (answer.type === "opaqueredirect" && !document.activeElement?.matches("input, textarea")) return location.reload(); // it is another page by now, or they are logged out
      if (answer.status === 200) {
        const html = await answer.text();
        const { mend } = "mend" in part.dataset ? await import("./mend.mjs") : {};
        const used = part.closest(".choosing") || !mend && (part.querySelector("details[open]") || part.contains(document.activeElement));
        tag = used ? "" : answer.headers.get("ETag");
        if (mend && !used) mend(part, html);
        else if (!used) part.innerHTML = html;
        if (said() !== last) say(last = said());
      }
      since = 0;
      if (status.dataset.why === "silent") say("");
    } catch { // the box is away, or busy
      if (since && Date.now() - since >= patience) say(status.dataset.silent, "silent");
    }
    clearTimeout(next);
    next = setTimeout(look, "often" in part.dataset ? 800 : 2000); // what friends do is seen within two seconds
  };
  document.addEventListener("visibilitychange", () => {
    since = 0; // nobody waited while it was hidden
    if (!document.hidden) look();
  });
  addEventListener("pageshow", (event) => event.persisted && look());
  next = setTimeout(look, 1000);
}

// A box that starts again is gone for a while; then the page goes on.
const back = document.querySelector("[data-back]");
if (back) {
  const begun = Date.now();
  let away = false;
  const knock = async () => {
    const answer = await fetch("/healthz", { signal: AbortSignal.timeout(patience) }).catch(() => {});
    if (answer?.ok && (away || Date.now() - begun > 60000)) return location.replace(back.href);
    away ||= !answer?.ok;
    setTimeout(knock, 1000);
  };
  knock();
}

// So with a form whose answer does not come, but for those that save a file.
let slow;
document.addEventListener("submit", (event) => {
  if (event.defaultPrevented || event.target.matches("[data-download]") || event.submitter?.matches("[data-download]")) return;
  slow = setTimeout(() => say(status.dataset.slow, "slow"), patience);
});
addEventListener("pageshow", (event) => { // back again, as it was left
  if (!event.persisted) return;
  clearTimeout(slow);
  say("");
});

// A button that copies a line. Plain http has no clipboard but this old one.
for (const box of document.querySelectorAll("[data-copy]")) {
  const text = box.querySelector("textarea, .mono");
  const button = document.createElement("button");
  button.type = "button";
  button.className = box.matches(".main") ? "" : "quiet";
  button.textContent = box.dataset.copy;
  button.addEventListener("click", () => {
    if (text.select) text.select();
    else getSelection().selectAllChildren(text);
    if (document.execCommand("copy")) button.textContent = box.dataset.copied;
  });
  box.append(button);
}

// The week is told by the clock of whoever reads it, which only the browser knows.
const week = document.querySelector("[data-zone]");
const [host, where] = location.protocol === "https:" ? ["__Host-", "; secure"] : ["", "calendar"];
const zone = `${host}redhen_zone=${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
if (week && !document.cookie.split("; ").includes(zone)) {
  document.cookie = `${zone}; path=/${where}; max-age=31536000; samesite=lax`;
  if (document.cookie.includes(zone) && !zone.endsWith(`=${week.dataset.zone}`)) location.reload();
}

// One menu at a time; a tap elsewhere closes it.
document.addEventListener("click", (event) => {
  for (const menu of document.querySelectorAll("details.menu[open]")) {
    if (!menu.contains(event.target)) menu.open = false;
  }
});

// All of a menu is in sight when it opens.
document.addEventListener("toggle", ({ target }) => {
  if (target.matches("details.menu[open]")) target.lastElementChild.scrollIntoView({ block: "nearest" });
}, true);
